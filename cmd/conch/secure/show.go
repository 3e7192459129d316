package secure

import (
	"cmp"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/text/words"
)

// showCommand returns conch tls show.
func showCommand() *cobra.Command {
	var s certs.Settings
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "show FILE ...",
		Short: "Show and check the names, validity and keys of certificates",
		Long: "Show whom the certificates in the files identify, when they expire, whether their CA is\n" +
			"trusted, and whether their keys match. Peers and clients make the same checks. The exit code\n" +
			"is 0 if all checks pass, and otherwise 1. A key that is kept elsewhere or belongs to another\n" +
			"user is checked only if --key names it.",
		Example: "  conch tls show a.pem\n" +
			"  conch tls show /etc/conch/*.pem\n" +
			"  conch tls show tls.crt --names '{peer}.example.org'",
		Args: exit.ArgsUpTo(exit.Many, "a certificate file"),
		RunE: func(cmd *cobra.Command, paths []string) error { return runShow(cmd, s, paths, asJSON) },
	}
	f := cmd.Flags()
	f.StringVar(&s.CA, "ca", "", "file with the CA certificates to trust (default: ca.pem or ca.crt next to each file)")
	f.StringVar(&s.Key, "key", "", "file with the key (default: as for --tls-key of conch peer)")
	f.StringVar(&s.Domain, "domain", "", "the trust domains to accept, as --tls-domain of conch peer (default: $CONCH_TLS_DOMAIN)")
	f.StringVar(&s.Names, "names", "", "patterns for the names in certificates, as --tls-names of conch peer (default: $CONCH_TLS_NAMES)")
	f.BoolVar(&asJSON, "json", false, "print one JSON object per file, each on a line")
	return cmd
}

func runShow(cmd *cobra.Command, s certs.Settings, paths []string, asJSON bool) error {
	if s.Domain == "" && s.Names == "" {
		s.Domain, s.Names = os.Getenv("CONCH_TLS_DOMAIN"), os.Getenv("CONCH_TLS_NAMES")
	}
	fits, issued, now := true, false, time.Now()
	for _, s.Cert = range paths {
		r, err := certs.Examine(s, now)
		wrong, misused := errors.AsType[*certs.SettingError](err)
		switch {
		case misused:
			return exit.Usage("--%s: %w", strings.ToLower(wrong.Field), wrong.Err)
		case err != nil && !certs.HasKey(s.Cert):
			return err
		}
		t := &table{File: s.Cert, Fits: true, Checks: []row{}}
		switch {
		case err != nil:
			t.PrivateKey = true
		case r.OnlyAuthorities():
			t.authorities(r, now)
		default:
			issued = true
			t.certificate(r, s.Key != "", now)
		}
		if err := t.write(cmd.OutOrStdout(), asJSON); err != nil {
			return err
		}
		fits = fits && t.Fits
	}
	if !issued {
		exit.Ignored(cmd, "on keys and authorities", "ca", "key", "domain", "names")
	}
	if !fits {
		return exit.With(exit.False, nil)
	}
	return nil
}

// table says what one file has.
type table struct {
	File       string    `json:"file"`
	Fits       bool      `json:"fits"` // All checks have passed.
	PrivateKey bool      `json:"private_key,omitempty"`
	Until      time.Time `json:"until,omitzero"` // A certificate or its authority ends then.
	Checks     []row     `json:"checks"`
}

// row is the result of one check.
type row struct {
	Name string `json:"name"`
	OK   bool   `json:"ok"`
	Text string `json:"text"`
}

func (t *table) write(out io.Writer, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(out).Encode(t)
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, t.File)
	if t.PrivateKey {
		fmt.Fprintln(w, "  a private key; show its certificate to see whether it fits")
	}
	for _, r := range t.Checks {
		fmt.Fprintf(w, "  %s\t%s\n", r.Name, r.Text)
	}
	return w.Flush()
}

// say adds a row with the error or, without one, the text. It leaves out an empty row.
func (t *table) say(name string, err error, text string) {
	if err != nil {
		t.Fits, text = false, err.Error()
	}
	if text != "" {
		t.Checks = append(t.Checks, row{name, err == nil, text})
	}
}

func (t *table) authorities(r *certs.Report, now time.Time) {
	for _, cert := range r.Chain {
		t.say("authority", certs.CheckAuthority(cert), quoted(cert.Subject.CommonName))
		t.say("valid", certs.Timely(cert, now), period(certs.PeriodOf(cert), now))
	}
	t.say("file", r.CertDamage, "")
}

func (t *table) certificate(r *certs.Report, keyNamed bool, now time.Time) {
	leaf := r.Chain[0]
	t.Until = r.Period.Until.NotAfter
	t.say("for", r.Naming, r.Identity.String())
	t.say("domain", nil, words.Quote(r.Domain))
	t.say("hosts", nil, words.Quote(strings.Join(hostsOf(leaf), ", ")))
	valid := period(r.Period, now)
	if r.Period.Until.NotAfter.Before(leaf.NotAfter) {
		valid += "; then its authority " + quoted(r.Period.Until.Subject.CommonName) + " ends"
	}
	t.say("valid", r.Period.Check(now), valid)
	t.say("authority", r.Trust, quoted(leaf.Issuer.CommonName)+", "+vouching(r))
	t.say("usage", r.Usage, "")
	if !keyNamed && (errors.Is(r.Key, fs.ErrNotExist) || errors.Is(r.Key, fs.ErrPermission)) {
		t.say("key", nil, "not checked: "+r.Key.Error())
	} else {
		t.say("key", r.Key, r.KeyFile+" fits")
	}
	t.say("file", cmp.Or(r.CertDamage, r.CADamage), "")
}

// vouching says why the issuer of a certificate is trusted.
func vouching(r *certs.Report) string {
	if len(r.Chain) > 1 {
		return "which leads to " + r.CAFile
	}
	return "which " + r.CAFile + " has"
}

// quoted writes a name that may come from anywhere.
func quoted(name string) string { return fmt.Sprintf("%.100q", name) }

// period says how long a certificate is valid.
func period(p certs.Period, now time.Time) string {
	left := p.Until.NotAfter.Sub(now)
	count, unit := left/day, "days"
	if count < 2 {
		count, unit = left/time.Hour, "hours"
	}
	if count < 2 {
		count, unit = left/time.Minute, "minutes"
	}
	return fmt.Sprintf("from %s to %s, another %d %s", date(p.From.NotBefore), date(p.Until.NotAfter), count, unit)
}

// hostsOf returns the hosts that a certificate names.
func hostsOf(cert *x509.Certificate) []string {
	hosts := append([]string(nil), cert.DNSNames...)
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}
