// Package outfile writes the files that a user names on the command line, without harming what
// the name leads to. It also replaces the files that a program keeps for itself.
package outfile

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/conchlock/conch/internal/sys/acl"
)

// File is an output that is being written.
//
// A regular file is replaced by Commit, whole or not at all. Symbolic links are followed and stay
// in place, even if their target does not exist yet. A pipe, a device, or an open descriptor such as
// /dev/stdout is written to directly, and never truncated.
type File struct {
	file   *os.File
	target string // the regular file that Commit replaces, or empty
	shared bool   // file is the standard output or error, which stays open
}

// descriptors matches the paths under which systems show the open files of a process.
var descriptors = regexp.MustCompile(`^(?:/dev|/proc/(\d+)(?:/task/\d+)?)/fd/(\d+)$`)

// Create opens an output. If it is a regular file, that gets the given permissions. The caller
// must call Commit or Discard.
func Create(path string, perm fs.FileMode) (*File, error) {
	info, err := os.Stat(path) // The kernel decides which links this user may follow.
	if err != nil && (path == "" || !errors.Is(err, fs.ErrNotExist)) {
		return nil, err
	}
	target, err := resolve(path)
	if err != nil {
		return nil, err
	}
	open := descriptors.FindStringSubmatch(target)
	if open != nil && (open[1] == "" || open[1] == ownPID()) {
		// Opening the path again would start at another offset, and fails for a socket.
		if std := map[string]*os.File{"1": os.Stdout, "2": os.Stderr}[open[2]]; std != nil {
			return &File{file: std, shared: true}, nil
		}
	}
	if open != nil || info != nil && !info.Mode().IsRegular() {
		file, err := os.OpenFile(path, os.O_WRONLY|appendTo(info), 0)
		if err != nil {
			return nil, err
		}
		return &File{file: file}, nil
	}
	return createBeside(target, perm)
}

// Replace gives a program's own file a new content, whole or not at all. Unlike [Create], it replaces
// a symbolic link instead of following it.
func Replace(path string, content []byte, perm fs.FileMode) error {
	f, err := createBeside(path, perm)
	if err != nil {
		return err
	}
	defer f.Discard()

	if _, err := f.Write(content); err != nil {
		return err
	}
	return f.Commit()
}

// createBeside opens the temporary file that Commit renames to target.
func createBeside(target string, perm fs.FileMode) (*File, error) {
	temp, err := acl.CreateTemp(dirOf(target), ".conch-", perm)
	if err != nil {
		return nil, err
	}
	_ = temp.Chmod(perm) // Some file systems have no permissions. The file starts with the narrowest.
	return &File{file: temp, target: target}, nil
}

// ownPID returns the name of this process in /proc, which may belong to another PID namespace.
func ownPID() string {
	name, _ := os.Readlink("/proc/self")
	return cmp.Or(name, strconv.Itoa(os.Getpid()))
}

// appendTo returns the flag that keeps what a regular file already has.
func appendTo(info fs.FileInfo) int {
	if info != nil && info.Mode().IsRegular() {
		return os.O_APPEND
	}
	return 0
}

// maxLinks is the length of the longest chain of symbolic links, as in Linux.
const maxLinks = 40

// resolve follows symbolic links up to a name that is no link, does not exist, or is a descriptor.
// It leaves links to directories to the kernel: the text of one in /proc may lead elsewhere.
func resolve(path string) (string, error) {
	for range maxLinks + 1 {
		dir, name := filepath.Split(path)
		if plain, err := filepath.EvalSymlinks(dirOf(path)); err == nil && descriptors.MatchString(filepath.Join(plain, name)) {
			return filepath.Join(plain, name), nil
		}
		info, _ := os.Lstat(path) // If the path cannot be used, the caller finds out.
		if info == nil || info.Mode()&fs.ModeSymlink == 0 {
			return path, nil
		}
		if untrusted(dirOf(path), info) {
			return "", &fs.PathError{Op: "open", Path: path, Err: errors.New("it is another user's symbolic link in a shared directory")}
		}
		link, err := os.Readlink(path)
		if err != nil {
			return "", err
		}
		if path = link; !filepath.IsAbs(link) {
			path = dir + link
		}
	}
	return "", &fs.PathError{Op: "open", Path: path, Err: errors.New("too many levels of symbolic links")}
}

// dirOf is filepath.Dir without cleaning, because ".." after a link leads elsewhere.
func dirOf(path string) string {
	dir, _ := filepath.Split(path)
	return cmp.Or(dir, ".")
}

// untrusted reports whether another user has put a link into a directory like /tmp. Linux does not
// follow such a link either (fs.protected_symlinks).
func untrusted(dir string, link fs.FileInfo) bool {
	const shared = fs.ModeSticky | 0o002
	info, err := os.Stat(dir)
	maker := ownerIn(link)
	return maker.LockedOut() && (err != nil || info.Mode()&shared == shared && ownerIn(info).UID != maker.UID)
}

// Target returns the regular file that Commit replaces. It is empty for any other output.
func (f *File) Target() string { return f.target }

// Write implements io.Writer.
func (f *File) Write(p []byte) (int, error) { return f.file.Write(p) }

// Commit ends the output. A regular file is on disk when it returns nil, and is otherwise unchanged.
func (f *File) Commit() error {
	defer f.Discard()
	switch {
	case f.shared:
		return nil
	case f.target == "":
		return f.file.Close()
	}
	if err := cmp.Or(f.file.Sync(), f.file.Close()); err != nil {
		return err
	}
	if err := rename(f.file.Name(), f.target); err != nil {
		return err
	}
	if dir, err := os.Open(dirOf(f.target)); err == nil {
		defer dir.Close()
		_ = dir.Sync() // Not all systems can sync a directory.
	}
	return nil
}

// Discard ends the output, and leaves a regular file as it was. After Commit it does nothing.
func (f *File) Discard() {
	if f.shared {
		return
	}
	_ = f.file.Close() // It may be closed already.
	if f.target != "" {
		_ = os.Remove(f.file.Name()) // It may be renamed already.
	}
}
