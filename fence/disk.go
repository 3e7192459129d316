package fence

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// disk is what a fence does with files. It is small so that a test can stand in
// for it that loses what was not synced.
type disk interface {
	// read returns what is in a file.
	read(path string) ([]byte, error)
	// create opens a new, empty file; one that is there is removed. It gets the
	// permission bits, owner and group of the file like, or perm if that is not there.
	create(path, like string, perm fs.FileMode) (sink, error)
	// rename puts a file in the place of another.
	rename(from, to string) error
	// remove removes a file.
	remove(path string) error
	// syncDir makes what was renamed in a directory last.
	syncDir(dir string) error
	// lock takes the lock of a file, and makes the file if need be. With wait it
	// waits for who has it; without, ok says whether the lock was free.
	lock(path string, wait bool) (unlock func(), ok bool, err error)
}

// sink is a file that is being written.
type sink interface {
	io.Writer
	Sync() error
	Close() error
}

// replace makes data the content of path, so that there is the old or the new
// content, whole, whatever happens meanwhile. When it returns nil the new one
// lasts, also if the power is cut. temp is a path in the same directory that
// nobody else uses.
//
// Writing beside and renaming was chosen over appending records with checksums,
// since a file that is never written in place is never torn: damage is damage, and
// nobody has to tell a record that was broken off from one that has rotted.
func replace(d disk, path, temp string, data []byte, perm fs.FileMode) error {
	f, err := d.create(temp, path, perm)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync() // before the rename, or a power cut may leave an empty file in its place
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = d.rename(temp, path)
	}
	if err != nil {
		d.remove(temp)
		return err
	}
	return d.syncDir(filepath.Dir(path))
}

// osDisk is the file system of the machine.
type osDisk struct{}

func (osDisk) read(path string) ([]byte, error) { return os.ReadFile(path) }

func (osDisk) create(path, like string, perm fs.FileMode) (sink, error) {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) { // left by a process that was killed
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, perm) // exclusive: it follows no link
	if err != nil {
		return nil, explainOpen(path, err)
	}

	if info, err := os.Stat(like); err == nil {
		if err := f.Chmod(info.Mode().Perm()); err != nil {
			return nil, errors.Join(err, f.Close())
		}
		copyOwner(f, info)
	} else if guarded, isSidecar := strings.CutSuffix(path, tempSuffix); isSidecar {
		shareWithWriters(f, guarded)
	}
	return f, nil
}

// shareWithWriters lets the other writers of a guarded file use a new file of its fence, whatever
// the user and the umask of this process are. If there is no guarded file, as in a Directory, the
// writers are those of the directory.
func shareWithWriters(f *os.File, guarded string) {
	model, err := os.Stat(guarded)
	if err != nil {
		model, err = os.Stat(filepath.Dir(guarded))
	}
	if err != nil {
		return
	}

	sameGroup := copyOwner(f, model)
	groupWrites := model.Mode()&0o020 != 0
	if info, err := f.Stat(); err == nil && sameGroup && groupWrites {
		_ = f.Chmod(info.Mode().Perm() | 0o060) // This process can use the file either way.
	}
}

// explainOpen adds the likely cure to the error of opening a file of a fence.
func explainOpen(path string, err error) error {
	_, missing := os.Lstat(path)
	switch {
	case errors.Is(missing, fs.ErrNotExist):
		return fmt.Errorf("%w; the directory %s must be writable, because the fence is in it", err, filepath.Dir(path))
	case missing == nil && errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w; every writer needs this file, so give it to their user or group with chown and chmod", err)
	}
	return err
}

func (osDisk) rename(from, to string) error { return os.Rename(from, to) }

func (osDisk) remove(path string) error { return os.Remove(path) }

func (osDisk) syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func (osDisk) lock(path string, wait bool) (unlock func(), ok bool, err error) {
	return lockFile(path, wait, os.OpenFile, flock)
}

// lockFile is lock with the system's calls. It opens the file for writing if it can, since
// NFS gives an exclusive lock to no other descriptor. A local file system does, so there
// read permission is enough.
func lockFile(path string, wait bool, open func(string, int, fs.FileMode) (*os.File, error), take func(*os.File, bool) (bool, error)) (unlock func(), ok bool, err error) {
	f, err := open(path, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		// With O_EXCL, only a file that this call has made is given away.
		f, err = open(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o666) // before umask: a group that writes together locks together
		if err == nil {
			shareWithWriters(f, strings.TrimSuffix(path, lockSuffix))
		} else if errors.Is(err, fs.ErrExist) { // Another writer was faster, or the path is a link to a missing file.
			f, err = open(path, os.O_RDWR|os.O_CREATE, 0o666)
		}
	}

	var readOnly error
	if err != nil {
		readOnly = err
		f, err = open(path, os.O_RDONLY, 0)
	}
	if err != nil {
		return nil, false, explainOpen(path, cmp.Or(readOnly, err))
	}
	ok, err = take(f, wait)
	if err != nil && readOnly != nil {
		err = fmt.Errorf("%w; on NFS you can only lock a file that you may write: %w", err, readOnly)
	}
	if err != nil || !ok {
		f.Close()
		return nil, false, err
	}
	return func() { f.Close() }, true, nil // the lock ends with the last descriptor
}

// errNoFlock says what there is instead.
type errNoFlock struct{}

func (errNoFlock) Error() string {
	return "fences for files need flock(2), which " + runtime.GOOS + " does not have: use a database, or your own Store"
}

func (errNoFlock) Is(target error) bool { return target == errors.ErrUnsupported }
