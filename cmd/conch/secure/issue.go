package secure

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/certs"
)

// issueOptions are the flags of conch tls issue.
type issueOptions struct {
	dir     string
	program bool
	renew   bool
	hosts   []string
	days    int
}

// issueCommand returns conch tls issue.
func issueCommand() *cobra.Command {
	var o issueOptions
	cmd := &cobra.Command{
		Use:   "issue NAME ...",
		Short: "Issue certificates for peers or programs",
		Long: "Issue a certificate NAME.pem and a key NAME-key.pem for each name. Copy both to the machine\n" +
			"of that peer or client, together with ca.pem. The certificate is tied to the name, not to\n" +
			"the machine's address.\n\n" +
			"A certificate expires no later than its CA. --renew keeps the owner and mode of the files,\n" +
			"and the SPIFFE ID. A peer warns every day once its certificate has less than 30 days left,\n" +
			"or a third of its lifetime if that is shorter. It still starts with an expired certificate,\n" +
			"because its clock may be wrong.",
		Example: "  conch tls issue a b c\n" +
			"  conch tls issue billing --program\n" +
			"  conch tls issue a b c --renew      # before they expire; running peers notice the new files",
		Args: exit.ArgsUpTo(exit.Many, "a peer or a client"),
		RunE: func(cmd *cobra.Command, names []string) error { return runIssue(cmd, &o, names) },
	}
	addDir(cmd, &o.dir)
	f := cmd.Flags()
	f.BoolVar(&o.program, "program", false, "issue a client certificate, which cannot be used for a peer")
	f.BoolVar(&o.renew, "renew", false, "replace certificates that are there already, for the same names")
	f.StringSliceVar(&o.hosts, "host", nil, "a host name or IP address of the machine, for curl, Prometheus and browsers, which check it; Conch ignores it without --tls-names; may be repeated")
	f.IntVar(&o.days, "days", certificateDays, "validity of the certificates, in days")
	exit.AddJSON(cmd, "file, key, kind, name and until, on one line for each certificate")
	return cmd
}

func runIssue(cmd *cobra.Command, o *issueOptions, names []string) error {
	if o.days < 1 {
		return exit.Usage("--days %d: use 1 or more", o.days)
	}
	kind := certs.Peer
	if o.program {
		kind = certs.Program
	}
	for _, name := range names { // before any is issued
		if err := (certs.Identity{Kind: kind, Name: name}).Check(); err != nil {
			return exit.Usage("%w", err)
		}
	}
	authority, err := o.authority()
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := o.issue(cmd, authority, certs.Identity{Kind: kind, Name: name}); err != nil {
			return err
		}
	}
	return nil
}

// issue writes one certificate, unless it could not do its job.
func (o *issueOptions) issue(cmd *cobra.Command, authority *certs.Authority, id certs.Identity) (err error) {
	path, hosts := filepath.Join(o.dir, id.Name+filepath.Ext(certs.AuthorityFile)), o.hosts
	var old *x509.Certificate
	if o.renew {
		if old, id, err = renewed(path, id); err != nil {
			return err
		}
	}
	now := time.Now()
	until, cut := now.Add(time.Duration(min(o.days, maxDays))*day), false
	if end := authority.Until(); until.After(end) {
		until, cut = end, true
	}
	var files certs.Files
	switch {
	case old == nil:
		files, err = authority.Issue(id, hosts, now, until)
	case len(hosts) == 0:
		files, err = authority.Renew(old, hostsOf(old), now, until)
	default:
		files, err = authority.Renew(old, hosts, now, until)
	}
	if err != nil {
		return err
	}
	if err := authority.Check(files, now); err != nil {
		return fmt.Errorf("%s is not written: %w", path, err)
	}
	if id.Kind == certs.Program {
		exit.Ignored(cmd, "for "+id.String()+": only the certificate of a peer is valid for a server", "host")
	}
	if cut {
		exit.Ignored(cmd, "beyond "+date(until)+", when the authority expires", "days")
	}
	if err := write(path, files, o.renew); err != nil {
		return exists(err, "--renew replaces it")
	}
	w := written{File: path, Key: certs.KeyFile(path), Kind: string(id.Kind), Name: id.Name, Until: stored(until)}
	warnUnreadable(cmd, w.Key)
	return exit.Result(cmd, w, "%s, %s: %s, until %s\n", path, w.Key, id, date(until))
}

// authority reads the one that issues.
func (o *issueOptions) authority() (*certs.Authority, error) {
	authority, err := certs.OpenAuthority(filepath.Join(o.dir, certs.AuthorityFile), filepath.Join(o.dir, authorityKey))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w; conch tls init makes an authority, and --dir says where there is one", err)
	}
	return authority, err
}

// renewed returns the certificate that is to be replaced, and who it is for. Without one, it
// returns nil and id.
func renewed(path string, id certs.Identity) (*x509.Certificate, certs.Identity, error) {
	old, err := certs.ReadCertificates(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, id, nil
	}
	if err != nil {
		return nil, id, fmt.Errorf("%s is not replaced: %w", path, err)
	}
	before, err := certs.Of(old[0])
	switch {
	case err != nil:
		return nil, id, fmt.Errorf("%s is not replaced: %w", path, err)
	case before.Name != id.Name || id.Kind == certs.Program && before.Kind == certs.Peer:
		return nil, id, fmt.Errorf("%s is not replaced: it is for %s", path, before)
	case certs.HasKey(path):
		return nil, id, fmt.Errorf("%s is not replaced: it has its key, too; move that to %s", path, certs.KeyFile(path))
	}
	return old[0], before, nil
}
