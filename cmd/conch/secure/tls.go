// Package secure has the commands for a cluster that does not trust everybody who reaches it:
// conch tls makes certificates, conch rules checks who may do what, and conch keyring makes
// the keys for gossip.
package secure

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/certs"
)

const (
	day = 24 * time.Hour

	authorityDays   = 3650
	certificateDays = 365 // browsers refuse more than 398
)

// authorityKey is the file with the key of an authority.
var authorityKey = certs.KeyFile(certs.AuthorityFile)

// TLS returns conch tls.
func TLS() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "tls",
		Short: "Make and show the certificates by which peers and programs prove who they are",
		Long: "Make and show the certificates by which peers and programs prove who they are. From\n" +
			"nothing to three peers whose connections are encrypted:",
		Example: "  conch tls init\n" +
			"  conch tls issue a b c\n" +
			"  conch peer --name a --tls-cert a.pem --peers-file peers.txt    # likewise b and c",
		Args: cobra.NoArgs,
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
		Short: "Make an authority that issues certificates",
		Long: "Make an authority that issues certificates: its certificate ca.pem, which every machine\n" +
			"needs, and its key ca-key.pem. Whoever has that key can become any peer and any program,\n" +
			"so keep it where you issue certificates, and on no other machine.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if days < 1 {
				return exit.Usage("--days %d: use 1 or more", days)
			}
			now := time.Now()
			files, err := certs.NewAuthority(now, now.Add(time.Duration(days)*day))
			if err != nil {
				return err
			}
			if err := os.MkdirAll(dir, 0o755); err != nil {
				return err
			}
			path := filepath.Join(dir, certs.AuthorityFile)
			if err := write(path, files, false); err != nil {
				return exists(err, "to replace an authority, make the new one in another directory; docs/security.md has the steps")
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: an authority until %s; every machine needs this file\n%s: its key; keep it secret, and on this machine\n",
				path, date(now.Add(time.Duration(days)*day)), certs.KeyFile(path))
			return err
		},
	}
	addDir(cmd, &dir)
	cmd.Flags().IntVar(&days, "days", authorityDays, "how long it is valid")
	return cmd
}

func addDir(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "dir", ".", "directory for the files")
	cmd.MarkFlagDirname("dir")
}

// date writes a day for people.
func date(t time.Time) string { return t.Format(time.DateOnly) }

// write writes a certificate, and its key next to it where only the user can read it. What is
// there already stays, unless it is to be replaced.
func write(cert string, files certs.Files, replace bool) error {
	key := certs.KeyFile(cert)
	for _, path := range []string{key, cert} {
		if _, err := os.Lstat(path); err == nil && !replace {
			return &fs.PathError{Op: "write", Path: path, Err: fs.ErrExist}
		}
	}
	for _, f := range []struct {
		path string
		text []byte
		mode os.FileMode
	}{{key, files.Key, 0o600}, {cert, files.Cert, 0o644}} {
		next := f.path + ".new"
		if err := os.Remove(next); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := create(next, f.text, f.mode); err != nil {
			return err
		}
		if err := os.Rename(next, f.path); err != nil {
			return err
		}
	}
	return nil
}

// create writes a file that is not there yet, all or nothing.
func create(path string, text []byte, mode os.FileMode) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// exists adds what to do to an error about a file that is there already.
func exists(err error, todo string) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists, and is left as it is; %s", path.Path, todo)
	}
	return err
}
