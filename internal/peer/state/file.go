package state

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/conchlock/conch/internal/sys/acl"
)

// file is the database in a peer's directory, whatever has happened to it. bbolt maps it
// into memory: to read a page that is missing kills a process that does not see to it.
type file struct {
	path    string
	workDir string     // from which a relative path was opened
	handle  *os.File   // belongs to db
	claimed bool       // See ClaimFile.
	mu      sync.Mutex // held by whoever uses db
	db      *bbolt.DB
	damage  error // that was met in db: nothing more is done with it, since it may have locked itself for ever
}

// openFile opens the database in a directory, and makes both if need be.
func openFile(dir string) (*file, error) {
	if err := acl.MakeDir(dir); err != nil {
		return nil, fmt.Errorf("directory for the peer's state: %w", err)
	}
	return openPath(filepath.Join(dir, File))
}

// openPath is openFile for a database with any name, in a directory that exists.
func openPath(path string) (*file, error) {
	f := &file{path: path}
	f.workDir, _ = syscall.Getwd() // Unlike os.Getwd, it resolves links, so that ".." can be joined to it.
	info, err := os.Stat(f.path)
	exists := err == nil && info.Mode().IsRegular()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := makeFile(f.path); err != nil {
			return nil, fmt.Errorf("make %s: %w", f.path, err)
		}
	case exists && info.Size() == 0: // bbolt would take it for a new one.
		return nil, f.damaged("it is empty")
	case exists:
		if err := f.try(f.checkStructure); err != nil {
			return nil, err
		}
	}
	if err := f.try(func() error { return f.open(false) }); err != nil {
		return nil, err
	}
	return f, nil
}

// makeFile makes an empty database, whole or not at all: if the disk is full, the next
// start finds no half of one.
func makeFile(path string) error {
	temp, err := acl.CreateTemp(filepath.Dir(path), File+".", 0o600)
	if err != nil {
		return err
	}
	defer os.Remove(temp.Name())
	if err := temp.Close(); err != nil {
		return err
	}
	db, err := bbolt.Open(temp.Name(), 0o600, nil)
	if err != nil {
		return err
	}
	if err := db.Close(); err != nil {
		return err
	}
	// A link takes the place of no file that another process has made meanwhile. Where the
	// file system has none, bbolt makes the file in its place.
	_ = os.Link(temp.Name(), path)
	return nil
}

// patience is how long open waits for another process. The file of one that was killed stays
// locked for a moment longer while somebody looks at that process, as ps does: its memory, into
// which the file is mapped, is released after that.
const patience = 2 * time.Second

func (f *file) open(readOnly bool) (err error) {
	if _, err := checkClaim(filepath.Dir(f.path)); err != nil {
		return err
	}
	keepHandle := func(path string, flag int, mode fs.FileMode) (_ *os.File, err error) {
		f.handle, err = os.OpenFile(path, flag, mode)
		return f.handle, err
	}
	f.db, err = bbolt.Open(f.path, 0o600, &bbolt.Options{Timeout: patience, ReadOnly: readOnly, OpenFile: keepHandle})
	var errno syscall.Errno
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return fmt.Errorf("%s %w; stop that process, or give this one its own directory", f.path, errInUse)
	case errors.As(err, &errno): // what the system refuses is no damage
		return fmt.Errorf("%s: %w", f.path, err)
	case err != nil:
		return fmt.Errorf("%s is not the state of a peer, or is damaged: %w; if the directory belongs to this peer, %s", f.path, err, mend)
	}
	return nil
}

// checkStructure refuses a file that bbolt cannot use safely.
func (f *file) checkStructure() error {
	if err := f.open(true); err != nil { // This reads only the headers, and keeps writers out.
		return err
	}
	defer f.db.Close()
	in, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return err
	}
	if err := checkPages(in, uint64(info.Size()), uint64(f.db.Info().PageSize)); err != nil {
		return f.damaged(err)
	}
	return nil
}

// update changes the database, or leaves it as it is. It verifies the checksums of the main bucket
// first, because new ones would hide any damage.
func (f *file) update(change func(tx *bbolt.Tx) error) error {
	err := f.try(func() error {
		return f.db.Update(func(tx *bbolt.Tx) error {
			if err := verify(tx); err != nil {
				return inFile(f, err)
			}
			if err := change(tx); err != nil {
				return err
			}
			return seal(tx)
		})
	})
	if errors.Is(err, bolterrors.ErrIncompatibleValue) || errors.Is(err, bolterrors.ErrBucketNotFound) {
		return f.damaged("one of its buckets is broken")
	}
	return err
}

// try does something with the database. It turns the panic with which bbolt meets a page that
// makes no sense, and the fault where one is missing, into an error.
func (f *file) try(do func() error) (err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.damage != nil {
		return f.damage
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if how := recover(); how != nil {
			f.damage = f.damaged(how)
			err = f.damage
		}
	}()
	return do()
}

func (f *file) damaged(how any) error {
	if _, fault := how.(interface{ Addr() uintptr }); fault {
		how = "part of it is missing or cannot be read"
	}
	return fmt.Errorf("%s is damaged: %v; %s", f.path, how, mend)
}

// mend says what to do about a damaged file.
const mend = "remove it and start the peer, which then fetches the notes and job records from the other voters; " +
	"for a managed voter, also run conch voters replace"

func (f *file) close() error {
	if f.damage != nil {
		return nil // the process's end closes it
	}
	return errors.Join(f.release(), f.db.Close())
}

var errInUse = errors.New("is in use by another process")

// InUse reports whether a process is known to have the state of a directory open.
func InUse(dir string) bool {
	_, err := Inspect(dir)
	return errors.Is(err, errInUse)
}
