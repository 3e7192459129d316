package secure

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/certs"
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
		Long: "Issue a certificate for each name, NAME.pem, with its key NAME-key.pem. Copy both to the\n" +
			"machine of that peer or program, together with ca.pem. A certificate proves the name,\n" +
			"whatever the address of the machine is.",
		Example: "  conch tls issue a b c\n" +
			"  conch tls issue billing --program\n" +
			"  conch tls issue a b c --renew      # before they expire; running peers notice the new files",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, names []string) error { return runIssue(cmd, &o, names) },
	}
	addDir(cmd, &o.dir)
	f := cmd.Flags()
	f.BoolVar(&o.program, "program", false, "for a program that uses locks, and can never take part as a peer")
	f.BoolVar(&o.renew, "renew", false, "replace certificates that are there already, for the same names")
	f.StringSliceVar(&o.hosts, "host", nil, "a host name or IP address of the machine, for curl and browsers that ask this peer; Conch ignores it; may be repeated")
	f.IntVar(&o.days, "days", certificateDays, "how long they are valid")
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
		id, hosts := certs.Identity{Kind: kind, Name: name}, o.hosts
		path := filepath.Join(o.dir, name+filepath.Ext(certs.AuthorityFile))
		if o.renew {
			if id, hosts, err = renewed(path, id, hosts); err != nil {
				return err
			}
		}
		if id.Kind == certs.Program {
			exit.Ignored(cmd, "for "+id.String()+": only the certificate of a peer is valid for a server", "host")
		}
		now := time.Now()
		until := now.Add(time.Duration(o.days) * day)
		if end := authority.Until(); until.After(end) {
			until = end
			exit.Ignored(cmd, "beyond "+date(end)+", when the authority expires", "days")
		}
		files, err := authority.Issue(id, hosts, now, until)
		if err != nil {
			return err
		}
		if err := write(path, files, o.renew); err != nil {
			return exists(err, "--renew replaces it")
		}
		if _, err := fmt.Fprintf(cmd.OutOrStdout(), "%s, %s: %s, until %s\n", path, certs.KeyFile(path), id, date(until)); err != nil {
			return err
		}
	}
	return nil
}

// authority reads the one that issues.
func (o *issueOptions) authority() (*certs.Authority, error) {
	var files certs.Files
	for name, text := range map[string]*[]byte{certs.AuthorityFile: &files.Cert, authorityKey: &files.Key} {
		var err error
		if *text, err = os.ReadFile(filepath.Join(o.dir, name)); errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%w; conch tls init makes an authority, and --dir says where there is one", err)
		} else if err != nil {
			return nil, err
		}
	}
	authority, err := certs.ReadAuthority(files)
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %s", filepath.Join(o.dir, certs.AuthorityFile), filepath.Join(o.dir, authorityKey), strings.TrimPrefix(err.Error(), "tls: "))
	}
	return authority, nil
}

// renewed returns for whom a certificate is that replaces another one: as before, unless the
// flags say more.
func renewed(path string, id certs.Identity, hosts []string) (certs.Identity, []string, error) {
	old, err := certs.ReadCertificates(path)
	if errors.Is(err, fs.ErrNotExist) {
		return id, hosts, nil
	}
	if err != nil {
		return id, hosts, err
	}
	if len(old) == 0 {
		return id, hosts, fmt.Errorf("%s: it has no certificate, so it is not replaced", path)
	}
	before, err := certs.Of(old[0])
	switch {
	case err != nil:
		return id, hosts, fmt.Errorf("%s is not replaced: %w", path, err)
	case before.Name != id.Name || id.Kind == certs.Program && before.Kind == certs.Peer:
		return id, hosts, fmt.Errorf("%s is not replaced: it is for %s", path, before)
	case len(hosts) == 0:
		hosts = hostsOf(old[0])
	}
	return before, hosts, nil
}
