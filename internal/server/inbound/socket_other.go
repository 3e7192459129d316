//go:build !linux

package inbound

import (
	"errors"
	"net"
	"os"

	"github.com/conchlock/conch/internal/sys/acl"
)

// listenPrivate makes the socket, and closes it to others at once. Until then
// whoever may enter its folder can reach it.
func listenPrivate(path string) (net.Listener, error) {
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(os.Chmod(path, 0o600), acl.Restrict(path)); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}
