//go:build unix

package pipes

import (
	"errors"
	"os"
	"syscall"
)

// socketPair returns two connected sockets that no job inherits.
func socketPair() (near, far *os.File, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, err
	}
	syscall.CloseOnExec(fds[0])
	syscall.CloseOnExec(fds[1])
	return os.NewFile(uintptr(fds[0]), "stand-in"), os.NewFile(uintptr(fds[1]), "conch cron"), nil
}

// isFull reports whether a socket has no room for a descriptor. Linux waits for room, but macOS and the BSDs
// may fail instead.
func isFull(err error) bool {
	return errors.Is(err, syscall.EMSGSIZE) || errors.Is(err, syscall.ENOBUFS)
}

func encodeFD(fd uintptr) []byte { return syscall.UnixRights(int(fd)) }

// decodeFDs returns the files that have come with a message. The system encodes them, so parsing cannot fail.
func decodeFDs(control []byte) (files []*os.File) {
	messages, _ := syscall.ParseSocketControlMessage(control)
	for i := range messages {
		fds, _ := syscall.ParseUnixRights(&messages[i])
		for _, fd := range fds {
			files = append(files, os.NewFile(uintptr(fd), "output"))
		}
	}
	return files
}
