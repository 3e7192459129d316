package inbound

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/conchlock/conch/internal/sys/neterr"
	"github.com/conchlock/conch/internal/sys/statedir"
)

const (
	// privateMode is the mode of a socket that only its user reaches.
	privateMode os.FileMode = 0o600
	// lockSuffix is what the file of a socket's lock has after the name of the socket.
	lockSuffix = ".lock"
	// keepTime is how often Keep looks whether the socket is there.
	keepTime = 2 * time.Second
)

// Socket is a unix socket at which a peer serves the programs on its machine.
type Socket struct {
	path    string
	mode    os.FileMode
	done    chan struct{} // closed by Close
	leave   func() bool   // see Leave; may be nil
	hide    bool          // see Leave
	keeping sync.WaitGroup

	mu       sync.Mutex // guards what follows
	closed   bool
	listener *net.UnixListener
	file     os.FileInfo // what the listener has made at path; nil if it is abstract
	lock     *os.File    // see lockSocket; nil on systems without it
}

var _ net.Listener = (*Socket)(nil)

// ListenUnix listens on a unix socket that only this user can reach. One that a
// peer left behind when it was killed is replaced; where somebody serves, the
// error says so.
func ListenUnix(path string) (net.Listener, error) {
	s, err := ListenUnixMode(path, privateMode)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// ListenUnixMode is ListenUnix with a socket that others can reach, too, as mode
// says: 0660 its group, 0666 everybody. A folder that is made for it lets them
// through; one that is there stays as it is.
func ListenUnixMode(path string, mode os.FileMode) (*Socket, error) {
	if err := CheckSocket(path); err != nil {
		return nil, err
	}
	s := &Socket{path: path, mode: mode, done: make(chan struct{})}
	if err := s.listenLocked(); err != nil {
		return nil, err
	}
	return s, nil
}

// CheckSocket returns an error if no socket can have a path.
func CheckSocket(path string) error {
	if len(path) > statedir.MaxSocket {
		return fmt.Errorf("socket %s: the path has %d bytes, but at most %d are allowed: choose a shorter one", path, len(path), statedir.MaxSocket)
	}
	return nil
}

// listenLocked makes the socket, and its folder if need be.
func (s *Socket) listenLocked() error {
	folder := filepath.Dir(s.path)
	_, err := os.Stat(folder)
	made := errors.Is(err, os.ErrNotExist)
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return fmt.Errorf("socket: %w", err)
	}
	var lock *os.File
	if !abstract(s.path) {
		if lock, err = lockSocket(s.path); err != nil {
			return fmt.Errorf("socket %s: %w", s.path, err)
		}
	}
	l, file, err := s.replace()
	if err == nil && s.mode != privateMode {
		// Only now: what makes them heeds the umask. Who may connect (w) may also look
		// the socket up (x).
		err = os.Chmod(s.path, s.mode)
		if made {
			err = errors.Join(err, os.Chmod(folder, 0o700|s.mode>>1&0o011))
		}
		if err != nil {
			err = errors.Join(err, os.Remove(s.path), l.Close())
		}
	}
	if err != nil {
		unlockSocket(s.path, lock)
		return fmt.Errorf("socket %s: %w", s.path, err)
	}
	s.listener, s.file, s.lock = l, file, lock
	return nil
}

// replace listens at the path, in place of a peer that was killed.
func (s *Socket) replace() (*net.UnixListener, os.FileInfo, error) {
	if err := removeLeft(s.path); err != nil {
		return nil, nil, err
	}
	l, err := listenPrivate(s.path)
	if err != nil {
		return nil, nil, err
	}
	unix := l.(*net.UnixListener)
	unix.SetUnlinkOnClose(false) // it would remove whatever is there
	if abstract(s.path) {
		return unix, nil, nil
	}
	file, err := os.Lstat(s.path)
	if err != nil {
		return nil, nil, errors.Join(err, l.Close())
	}
	return unix, file, nil
}

// removeLeft removes the socket of a peer that was killed. Only a refused connection
// proves that: a peer that is busy or stopped takes no more connections, or is slow to.
func removeLeft(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode()&os.ModeSocket == 0:
		return errors.New("there is another file with this name: choose another path, or remove it")
	}
	switch err := knock(path); {
	case neterr.Refused(err):
		if err := os.Remove(path); !errors.Is(err, os.ErrNotExist) {
			return err
		}
		return nil
	case errors.Is(err, os.ErrNotExist):
		return nil
	case errors.Is(err, os.ErrPermission):
		return errors.New("it belongs to another user: choose another path")
	}
	return errServed
}

// errServed says that the socket of a living process stays.
var errServed = errors.New("another process serves there: give this peer its own socket")

// Serves reports whether a process listens at a socket.
func Serves(path string) bool { return knock(path) == nil }

// knock connects to a socket.
func knock(path string) error {
	conn, err := net.DialTimeout("unix", path, time.Second)
	if err == nil {
		conn.Close()
	}
	return err
}

// LeftBehind says that a peer that served at this socket ended without closing it: it
// was killed, or its machine was. Programs that it served may still hold locks. That is
// known until somebody listens there again, even if the socket has been removed. An
// abstract socket leaves nothing, so unless somebody serves there, it may have been so.
func LeftBehind(path string) bool {
	if abstract(path) {
		return neterr.Refused(knock(path))
	}
	socket, err := os.Lstat(path)
	_, noLock := os.Lstat(path + lockSuffix)
	if noLock != nil && (err != nil || socket.Mode()&os.ModeSocket == 0) {
		return false
	}
	err = knock(path)
	return neterr.Refused(err) || errors.Is(err, os.ErrNotExist)
}

// Accept implements net.Listener.
func (s *Socket) Accept() (net.Conn, error) {
	for {
		l := s.current()
		conn, err := l.Accept()
		if err == nil || s.current() == l {
			return conn, err
		} // else the socket was made again
	}
}

func (s *Socket) current() *net.UnixListener {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.listener
}

// Addr implements net.Listener.
func (s *Socket) Addr() net.Addr { return s.current().Addr() }

// Leave has Close leave the socket behind, as the death of the process would, if f says so
// then: what LeftBehind has told this peer may not be over for the next one.
//
// With hide, Close leaves only the socket's lock. That is enough for LeftBehind, and clients
// do not take it for a peer.
func (s *Socket) Leave(f func() bool, hide bool) { s.leave, s.hide = f, hide }

// Close implements net.Listener. Of what is at the path, it removes only what is its own.
func (s *Socket) Close() error {
	s.mu.Lock()
	if !s.closed {
		s.closed = true
		close(s.done)
		defer s.keeping.Wait()
		switch {
		case s.file == nil:
		case s.leave != nil && s.leave():
			if s.lock != nil {
				defer s.lock.Close()
			}
			// Without the lock's file, only the socket can tell the next peer.
			lockStays := s.lock != nil && isAt(s.path+lockSuffix, s.lock)
			if s.hide && lockStays {
				s.removeLocked()
			}
		default:
			s.removeLocked()
			defer unlockSocket(s.path, s.lock)
		}
	}
	defer s.mu.Unlock()
	return s.listener.Close()
}

// removeLocked removes the socket's file. The listener must still be open, so that no other peer
// has taken the file for left behind, and replaced it.
func (s *Socket) removeLocked() {
	if s.thereLocked() {
		_ = os.Remove(s.path) // The next peer replaces what cannot be removed.
	}
}

// abstract says that a socket has a name and no file, as Linux has them. It ends with its
// process.
func abstract(path string) bool { return runtime.GOOS == "linux" && strings.HasPrefix(path, "@") }

// thereLocked says that the socket is still at its path.
func (s *Socket) thereLocked() bool {
	if s.file == nil {
		return true
	}
	file, err := os.Lstat(s.path)
	return err == nil && os.SameFile(file, s.file)
}

// Keep makes the socket again, until Close, when somebody has removed it, as those do who
// clean up temporary files. It tells people so, or why that is not possible; tell must not
// block.
func (s *Socket) Keep(tell func(text string)) {
	s.keeping.Go(func() {
		ticker := time.NewTicker(keepTime)
		defer ticker.Stop()
		for failed := ""; ; {
			select {
			case <-s.done:
				return
			case <-ticker.C:
			}
			switch made, err := s.restore(); {
			case err == nil:
				if failed = ""; made {
					tell(fmt.Sprintf("the socket %s was removed, and has been created again", s.path))
				}
			case err.Error() != failed:
				failed = err.Error()
				tell("programs on this machine can no longer reach this peer, because its socket was removed: " + failed)
			}
		}
	})
}

// restore makes the socket again if it is not there, unless somebody else serves there now.
func (s *Socket) restore() (made bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.thereLocked() {
		return false, nil
	}
	if s.lock != nil { // it may have been removed, too, and be somebody else's now
		s.lock.Close()
		s.lock = nil
	}
	before := s.listener
	if err := s.listenLocked(); err != nil {
		return false, err
	}
	before.Close() // Accept goes on with the new one
	return true, nil
}
