// Package secure has the commands for a cluster that does not trust everybody who reaches it:
// conch tls makes certificates, conch rules checks who may do what, and conch keyring makes
// the keys for gossip.
package secure

import (
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/certs"
)

const (
	day = 24 * time.Hour

	authorityDays   = 3650
	certificateDays = 365     // browsers refuse more than 398
	maxDays         = 100_000 // A time.Duration holds little more.
)

// authorityKey is the file with the key of an authority.
var authorityKey = certs.KeyFile(certs.AuthorityFile)

// TLS returns conch tls.
func TLS() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "tls",
		Short: "Make and inspect certificates for peers and clients",
		Long: "Make and inspect the certificates with which peers and clients authenticate each other. A\n" +
			"cluster that conch init has made needs none of this. The examples start three peers whose\n" +
			"connections are encrypted.",
		Example: "  conch tls init\n" +
			"  conch tls issue a b c\n" +
			"  conch peer --name a --tls-cert a.pem --peers-file peers.txt    # likewise b and c",
		Args: exit.Args(),
		RunE: func(*cobra.Command, []string) error {
			return exit.Usage("use conch tls init, conch tls issue NAME or conch tls show FILE")
		},
	}
	cmd.AddCommand(initCommand(), issueCommand(), showCommand())
	return cmd
}

// initCommand returns conch tls init.
func initCommand() *cobra.Command {
	var dir string
	var days int
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Make a certificate authority (CA)",
		Long: "Make a certificate authority (CA): its certificate ca.pem, which every machine needs, and\n" +
			"its key ca-key.pem. Anyone who has that key can pose as any peer or client, so keep it only\n" +
			"on the machine where you issue certificates.",
		Args: exit.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if days < 1 || days > maxDays {
				return exit.Usage("--days %d: use 1 to %d", days, maxDays)
			}
			now := time.Now()
			until := now.Add(time.Duration(days) * day)
			files, err := certs.NewAuthority(now, until)
			if err != nil {
				return err
			}
			if err := os.MkdirAll(dir, 0o755); err != nil {
				return err
			}
			path := filepath.Join(dir, certs.AuthorityFile)
			if err := write(path, files, false); err != nil {
				return exists(err, "to replace an authority, make the new one in another directory; docs/certificates.md has the steps")
			}
			return exit.Result(cmd, written{File: path, Key: certs.KeyFile(path), Until: stored(until)},
				"%s: an authority until %s; every machine needs this file\n%s: its key; keep it secret, and on this machine\n",
				path, date(until), certs.KeyFile(path))
		},
	}
	addDir(cmd, &dir)
	cmd.Flags().IntVar(&days, "days", authorityDays, "validity of the CA, in days")
	exit.AddJSON(cmd, "file, key and until")
	return cmd
}

// written is what --json says of a new certificate.
type written struct {
	File  string    `json:"file"`
	Key   string    `json:"key"` // It is the name of the key's file.
	Kind  string    `json:"kind,omitempty"`
	Name  string    `json:"name,omitempty"`
	Until time.Time `json:"until"`
}

// stored returns a time as a certificate has it.
func stored(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }

func addDir(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "dir", ".", "directory for the files")
	cmd.MarkFlagDirname("dir")
}

// date writes a day for people.
func date(t time.Time) string { return t.Format(time.DateOnly) }
