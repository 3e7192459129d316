package secure

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/certs"
	"github.com/conchlock/conch/internal/plain"
)

// showCommand returns conch tls show.
func showCommand() *cobra.Command {
	var ca string
	cmd := &cobra.Command{
		Use:   "show FILE ...",
		Short: "Say what certificates are for, until when, and whether they fit",
		Long: "Say what the certificates in files are for, until when they are valid, whether the\n" +
			"authority is trusted, and whether the key next to them fits. The exit code is 0 if\n" +
			"everything does, and otherwise 1.",
		Example: "  conch tls show a.pem\n" +
			"  conch tls show /etc/conch/*.pem",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, paths []string) error {
			fits := true
			for _, path := range paths {
				ok, err := showFile(cmd.OutOrStdout(), path, ca, time.Now())
				if err != nil {
					return err
				}
				fits = fits && ok
			}
			if !slices.ContainsFunc(paths, isIssued) {
				exit.Ignored(cmd, "on keys and authorities", "ca")
			}
			if !fits {
				return exit.With(exit.False, nil)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&ca, "ca", "", "file with the authorities to trust (default: ca.pem next to each file)")
	return cmd
}

// isIssued reports whether a file has the certificate of a peer or a program.
func isIssued(path string) bool {
	chain, err := certs.ReadCertificates(path)
	return err == nil && len(chain) > 0 && !chain[0].IsCA
}

// showFile says what a file has. It returns false if some of it is of no use.
func showFile(out io.Writer, path, ca string, now time.Time) (fits bool, err error) {
	chain, err := certs.ReadCertificates(path)
	if err != nil {
		return false, err
	}
	text, err := os.ReadFile(path)
	switch {
	case len(chain) > 0:
	case err != nil:
		return false, err
	case strings.Contains(string(plain.Text(text)), "PRIVATE KEY-----"):
		_, err = fmt.Fprintf(out, "%s\n  a private key; whether it fits is said of its certificate\n", path)
		return true, err
	default:
		return false, fmt.Errorf("%s: it has neither a certificate nor a key in PEM", path)
	}
	fits = true
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "%s\n", path)
	say := func(name string, err error, text string) {
		if err != nil {
			fits, text = false, err.Error()
		}
		fmt.Fprintf(table, "  %s\t%s\n", name, text)
	}
	if chain[0].IsCA {
		for _, cert := range chain {
			say("authority", nil, quoted(cert.Subject.CommonName))
			say("valid", certs.Timely(cert, now), period(cert, now))
		}
		return fits, table.Flush()
	}
	id, err := certs.Of(chain[0])
	say("for", err, id.String())
	if hosts := hostsOf(chain[0]); len(hosts) > 0 {
		say("hosts", nil, strings.Join(hosts, ", "))
	}
	untimely := certs.Timely(chain[0], now)
	say("valid", untimely, period(chain[0], now))
	if untimely == nil {
		ca = cmp.Or(ca, filepath.Join(filepath.Dir(path), certs.AuthorityFile))
		say("authority", certs.Verify(chain, ca, now), quoted(chain[0].Issuer.CommonName)+", which "+ca+" has")
	}
	key := certs.KeyFile(path)
	switch _, err := tls.LoadX509KeyPair(path, key); {
	case errors.Is(err, fs.ErrNotExist):
	case errors.Is(err, fs.ErrPermission):
		say("key", nil, key+" cannot be read by this user")
	default:
		say("key", err, key+" fits")
	}
	return fits, table.Flush()
}

// quoted writes a name that may come from anywhere.
func quoted(name string) string { return fmt.Sprintf("%.100q", name) }

// period says how long a certificate is valid.
func period(cert *x509.Certificate, now time.Time) string {
	return fmt.Sprintf("from %s to %s, another %d days", date(cert.NotBefore), date(cert.NotAfter), cert.NotAfter.Sub(now)/day)
}

// hostsOf returns the hosts that a certificate names.
func hostsOf(cert *x509.Certificate) []string {
	hosts := append([]string(nil), cert.DNSNames...)
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}
