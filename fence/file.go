package fence

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"sync"

	"github.com/conchlock/conch/internal/text/lockname"
)

// The files that belong to a fence, beside what it guards.
const (
	sidecarSuffix = ".fence"      // the highest tokens
	lockSuffix    = ".fence.lock" // empty, for flock; never renamed or removed, or two could have it
	tempSuffix    = ".fence.tmp"  // a sidecar that is being written
	newSuffix     = ".fence.new"  // the guarded file, being written by WriteFile
)

// File guards one file, or one directory with everything in it. The highest tokens are
// stored next to it, in PATH.fence. While a write runs, PATH.fence.lock is locked with
// flock(2). Do not change either file, and copy them together with the guarded file.
// PATH.fence has an entry for each lock used with the file, normally just one, and all
// entries are written at once.
//
// Both files get the owner and group of the guarded file or, if that does not exist yet, of
// its directory. If that group may write there, it may also read and write both files. They
// keep their owner, group and permission bits, as the file of WriteFile does.
//
// Every program that writes the file must do so through the fence. The programs must
// run on one machine, or use a network file system that passes flock to its server. NFS
// on Linux does, for users who may write PATH.fence.lock. This was only tested with an
// imitation of NFS.
//
// On systems without flock, OpenFile returns an error that wraps errors.ErrUnsupported.
// It also refuses a file or directory that is a mount point by itself, as a single file
// in a container can be, because others who have it mounted elsewhere would not see the
// fence. Mount the directory that contains it instead.
//
// If a process is paused while its write runs, all others have to wait until it
// continues or ends, even those with newer tokens. This is the price of making any kind
// of write atomic with the check. WriteFile and other short writes keep the risk low.
//
// Any number of processes, and of Files within a process, may guard the same path. The
// methods are safe for concurrent use.
type File struct {
	keeper keeper
	path   string
}

// OpenFile returns the fence of the file or directory at path. It need not exist yet,
// but its parent directory must. OpenFile follows symbolic links, and the fence is next
// to the file that path leads to. A File need not be closed.
func OpenFile(path string) (*File, error) {
	if !flockThere {
		return nil, fmt.Errorf("fence: %w", errNoFlock{})
	}
	path, err := resolve(path)
	if err == nil {
		err = checkMount(path)
	}
	if err != nil {
		return nil, fmt.Errorf("fence: %w", err)
	}
	return &File{path: path, keeper: keeper{disk: osDisk{}}}, nil
}

// resolve follows links, so that all ways to a file lead to one fence.
func resolve(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return filepath.EvalSymlinks(path) // a link that leads nowhere is an error
	}
	dir, err := filepath.EvalSymlinks(filepath.Dir(path))
	return filepath.Join(dir, filepath.Base(path)), err
}

// Path returns the path of the guarded file, with all symbolic links resolved.
func (f *File) Path() string { return f.path }

// Do implements Store. A new highest token is on disk before write begins, so that a
// crash cannot make the fence forget it. This takes a sync of a file and of its
// directory. A token that was seen before takes only the sync of the directory, which
// then has nothing to write. On a small virtual machine that is 0.7 ms and 0.09 ms
// (go test ./fence -run '^$' -bench Do).
func (f *File) Do(ctx context.Context, lock string, token Token, write func() error) error {
	return f.keeper.do(ctx, f.path, lock, token, write)
}

// WriteFile is like os.WriteFile, but fenced and atomic. Readers see either the old or
// the new content, complete, even after a crash. When WriteFile returns nil, the new
// content is on disk. An existing file keeps its permission bits, and a new one gets
// perm, before umask. The file also keeps its owner and group, as far as the process may
// set them: only root can keep another user as the owner.
//
// An error that wraps none of this package's errors may come from the write itself. The
// file then has its old content or, if only the last sync failed, the new one.
func (f *File) WriteFile(ctx context.Context, lock string, token Token, data []byte, perm fs.FileMode) error {
	return f.Do(ctx, lock, token, func() error {
		return replace(f.keeper.disk, f.path, f.path+newSuffix, data, perm)
	})
}

// Highest returns the smallest token that is accepted for the lock, or 0 if none was seen.
// Unless the lock is shared, this is the highest token seen. Highest does not wait for
// writes, so a write that is just beginning may be about to raise the token.
func (f *File) Highest(lock string) (Token, error) { return f.keeper.highest(lock, f.path) }

// Directory stores the highest tokens of any number of locks in a directory of its own,
// with one file for each lock. It is a Store for servers that must remember tokens
// across restarts. The description of File applies to each lock. Different locks do not
// wait for each other.
type Directory struct {
	keeper keeper
	dir    string
}

// OpenDirectory returns the store in the directory dir, and creates the directory if
// necessary. Its parent must exist. OpenDirectory follows symbolic links. A Directory
// need not be closed.
func OpenDirectory(dir string) (*Directory, error) {
	if !flockThere {
		return nil, fmt.Errorf("fence: %w", errNoFlock{})
	}
	err := os.Mkdir(dir, 0o755)
	if err == nil {
		err = osDisk{}.syncDir(filepath.Dir(filepath.Clean(dir))) // or a power cut may take it, with all tokens
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("fence: %w", err)
	}
	dir, err = resolve(dir)
	if err != nil {
		return nil, fmt.Errorf("fence: %w", err)
	}
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return nil, fmt.Errorf("fence: %s is not a directory: %w", dir, cmp.Or(err, fs.ErrExist))
	}
	return &Directory{dir: dir, keeper: keeper{disk: osDisk{}}}, nil
}

// Do implements Store.
func (d *Directory) Do(ctx context.Context, lock string, token Token, write func() error) error {
	return d.keeper.do(ctx, d.path(lockname.Normal(lock)), lock, token, write, d.others(lock)...)
}

// Highest returns the smallest token that is accepted for the lock, as [File.Highest] does.
func (d *Directory) Highest(lock string) (Token, error) {
	return d.keeper.highest(lock, append(d.others(lock), d.path(lockname.Normal(lock)))...)
}

// others returns the paths of the sidecars that release 0.1 may have written for a lock. It stored
// names as they were typed.
func (d *Directory) others(lock string) (paths []string) {
	for _, name := range lockname.Spellings(lock) {
		paths = append(paths, d.path(name))
	}
	return paths
}

// plain are the names of locks that can be names of files as they are, on file
// systems that make no difference between small and large letters too.
var plain = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,99}$`)
})

// path returns the path of a lock's sidecar, without its suffix. Sidecars name
// their locks: should two ever share a file they wait for each other, no more.
func (d *Directory) path(lock string) string {
	if !plain().MatchString(lock) {
		return filepath.Join(d.dir, fmt.Sprintf("=%x", sha256.Sum256([]byte(lock))))
	}
	return filepath.Join(d.dir, lock)
}

// keeper reads and writes sidecars.
type keeper struct {
	disk  disk
	turns turns // of this process
}

// do is Do for the sidecar of path. The tokens in the sidecars of others count, too.
func (k *keeper) do(ctx context.Context, path, lock string, token Token, write func() error, others ...string) error {
	h, err := check(ctx, lock, token)
	if err != nil {
		return err
	}
	leave, err := k.enter(ctx, path, h.lock)
	if err != nil {
		return err
	}
	defer leave()

	elsewhere, err := k.highest(h.lock, others...)
	if err != nil {
		return err
	}
	if err := k.raise(path, h, elsewhere); err != nil {
		return err
	}
	return write()
}

// raise makes sure that the hold may write, and that the highest token is on the disk.
// Elsewhere is the highest token of the lock in other sidecars.
func (k *keeper) raise(path string, h Holder, elsewhere Token) error {
	known, err := k.read(path)
	if err != nil {
		return err
	}
	token, err := h.admit(max(elsewhere, highest(known, h.lock)))
	if err != nil {
		return err
	}
	raised := maps.Clone(known)
	raised[h.lock] = token
	if maps.Equal(raised, known) {
		// Who has written it may have been killed before the directory was synced.
		err = k.disk.syncDir(filepath.Dir(path))
	} else {
		err = replace(k.disk, path+sidecarSuffix, path+tempSuffix, formatSidecar(raised), 0o644)
	}
	if err != nil {
		return fmt.Errorf("fence: lock %q: the write has not begun, because its token cannot be stored: %w", h.lock, err)
	}
	return nil
}

// read returns the highest tokens by lock; none if there is no sidecar yet.
func (k *keeper) read(path string) (map[string]Token, error) {
	path += sidecarSuffix
	text, err := k.disk.read(path)
	if errors.Is(err, fs.ErrNotExist) {
		return make(map[string]Token), nil
	}
	if err != nil {
		return nil, fmt.Errorf("fence: %w", explainOpen(path, err))
	}
	known, err := parseSidecar(text)
	if err != nil {
		return nil, damaged(path, err)
	}
	return known, nil
}

// highest returns the highest token of a lock in the sidecars of the paths.
func (k *keeper) highest(lock string, paths ...string) (Token, error) {
	var token Token
	for _, path := range paths {
		known, err := k.read(path)
		if err != nil {
			return 0, err
		}
		token = max(token, highest(known, lockname.Normal(lock)))
	}
	return token, nil
}

// highest returns the highest token of a lock, in whatever spelling its name is known.
func highest(known map[string]Token, lock string) (token Token) {
	for name, seen := range known {
		if lockname.Normal(name) == lock {
			token = max(token, seen)
		}
	}
	return token
}

// enter waits for the turn of path, first among the callers of this process, then
// among all processes, until ctx ends. Who comes out calls leave, once.
func (k *keeper) enter(ctx context.Context, path, lock string) (leave func(), err error) {
	left, err := k.turns.enter(ctx, path)
	if err != nil {
		return nil, waited(lock, err)
	}
	unlock, ok, err := k.disk.lock(path+lockSuffix, false)
	if err == nil && !ok {
		return k.await(ctx, path, lock, left)
	}
	if err != nil {
		left()
		return nil, fmt.Errorf("fence: %w", err)
	}
	return func() { unlock(); left() }, nil
}

// await waits for another process to leave. The system cannot be told to stop
// waiting; so when ctx ends a goroutine stays until that process has left, and
// keeps the turn, so that there is one at most for each path.
func (k *keeper) await(ctx context.Context, path, lock string, left func()) (leave func(), err error) {
	type outcome struct {
		leave func()
		err   error
	}
	entered := make(chan outcome, 1)
	go func() {
		unlock, _, err := k.disk.lock(path+lockSuffix, true)
		if err != nil {
			left()
			entered <- outcome{nil, fmt.Errorf("fence: %w", err)}
			return
		}
		entered <- outcome{func() { unlock(); left() }, nil}
	}()
	select {
	case o := <-entered:
		return o.leave, o.err
	case <-ctx.Done():
		go func() {
			if o := <-entered; o.err == nil {
				o.leave()
			}
		}()
		return nil, waited(lock, fmt.Errorf("the process that has %s open is writing, or was stopped while writing: %w", path+lockSuffix, context.Cause(ctx)))
	}
}
