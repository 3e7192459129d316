package secure

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/sys/acl"
	"github.com/conchlock/conch/internal/sys/outfile"
)

// write writes a certificate, and beside it its key. A new key can be read only by its owner.
// Files that exist are an error, unless replace is set. If one of them cannot be opened, neither
// is changed.
func write(cert string, files certs.Files, replace bool) error {
	pair := []struct {
		path string
		text []byte
		mode os.FileMode
		old  *os.File
	}{{path: certs.KeyFile(cert), text: files.Key, mode: 0o600}, {path: cert, text: files.Cert, mode: 0o644}}
	for i, f := range pair {
		if _, err := os.Lstat(f.path); err != nil {
			continue
		}
		if !replace {
			return &fs.PathError{Op: "write", Path: f.path, Err: fs.ErrExist}
		}
		old, err := openToRewrite(f.path)
		if err != nil {
			return err
		}
		defer old.Close()
		pair[i].old = old
	}
	for _, f := range pair {
		var err error
		if f.old != nil {
			err = rewrite(f.old, f.text)
		} else {
			err = create(f.path, f.text, f.mode)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// create writes a file that is not there yet, all or nothing.
func create(path string, text []byte, mode os.FileMode) error {
	f, err := acl.Create(path, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// overwrite opens a file and rewrites it.
func overwrite(path string, text []byte) error {
	f, err := openToRewrite(path)
	if err != nil {
		return err
	}
	return errors.Join(rewrite(f, text), f.Close())
}

// openToRewrite opens a file for writing, even if its owner has made it read-only, as is common
// for keys.
func openToRewrite(path string) (*os.File, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	const writable = 0o200
	if info.Mode()&writable != 0 || os.Chmod(path, info.Mode()|writable) != nil {
		return os.OpenFile(path, os.O_WRONLY, 0)
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if restoring := os.Chmod(path, info.Mode()); err == nil && restoring != nil {
		return nil, errors.Join(restoring, f.Close())
	}
	return f, err
}

// rewrite changes a file in place. So it keeps all that lets the peer's user read it: its owner,
// mode, ACL and security label, and the links and mounts that lead to it. The file is never empty
// on the way, so a full disk costs no key.
func rewrite(f *os.File, text []byte) error {
	_, err := f.WriteAt(text, 0)
	if err == nil {
		err = f.Truncate(int64(len(text)))
	}
	return errors.Join(err, f.Sync())
}

// warnUnreadable warns if the owner of a secret's directory cannot read it, as after sudo. Who may
// read a secret is for the operator to decide, so its owner is not changed.
func warnUnreadable(cmd *cobra.Command, secret string) {
	dir := outfile.OwnerOf(filepath.Dir(secret))
	if info, err := os.Stat(secret); err == nil && info.Mode()&0o044 == 0 && dir.LockedOut() && outfile.OwnerOf(secret).UID != dir.UID {
		exit.Warn(cmd, "the owner of the directory cannot read %s: if that user is to use it, run chown %d %[1]s", secret, dir.UID)
	}
}

// exists adds what to do to an error about a file that is there already.
func exists(err error, todo string) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists, and is left as it is; %s", path.Path, todo)
	}
	return err
}
