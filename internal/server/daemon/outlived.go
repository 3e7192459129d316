package daemon

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/server/inbound"
)

// This file tells a peer without a state directory whether clients may have outlived its last run.
// That run may have been the peer that conch lock --name starts in the background for its jobs.

// outlived reports whether clients may still rely on holds of an earlier run: that run has left its
// socket behind, or this peer serves where nothing can be left.
func (c *Config) outlived() bool {
	left := c.jobsOutlived()
	c.forget(left)
	if path := c.SocketPath(); path != "" {
		return len(left) > 0 || inbound.LeftBehind(path)
	}
	return len(left) > 0 || c.Serve != ""
}

// maxJobsFolder leaves room for what JobsPlace adds.
const maxJobsFolder = 65

// JobsPlace returns a path, without a suffix, for the sockets of a peer in the background. Later peers
// of the same name look there. The ID tells apart the peers of one name.
func JobsPlace(name string, id []byte) (string, error) {
	folder, err := ownFolder()
	if err != nil {
		return "", err
	}
	return filepath.Join(folder, fmt.Sprintf("%s%x", jobsPrefix(name), id)), nil
}

// NotePort writes down the port of a peer in the background, whose Socket is a JobsPlace with the
// suffix .sock. Call the returned function when the peer has ended.
func (c *Config) NotePort() (remove func(), err error) {
	return func() {
		if !inbound.LeftBehind(c.Socket) { // as it is if the peer ends before it has outlasted a crash
			_ = os.Remove(portFile(c.Socket)) // Without its socket, the file means nothing.
		}
	}, os.WriteFile(portFile(c.Socket), []byte(c.port()), 0o600)
}

// jobsPrefix begins the names of all places of peers of that name.
func jobsPrefix(name string) string {
	sum := sha256.Sum256([]byte(name))
	return fmt.Sprintf("job-%x-", sum[:4])
}

// portSuffix is what the file has after a place that says at which port its peer is.
const portSuffix = ".port"

// port is where other peers reach this one, empty if that is not known. On one machine it tells
// peers apart that have the same name, in different clusters.
func (c *Config) port() string {
	for _, addr := range []string{c.listedAddr(), c.Peer.Advertise, c.Peer.Listen} {
		if _, port, err := net.SplitHostPort(addr); err == nil {
			return port
		}
	}
	return ""
}

// jobsOutlived lists the sockets of peers in the background that had this one's name and port,
// and were killed. Jobs may have outlived them: the next peer has to know, whoever starts it. A
// port that is not known may be any.
func (c *Config) jobsOutlived() []string {
	folder, err := ownFolder()
	if err != nil {
		return nil
	}
	own := c.port()
	sockets, _ := filepath.Glob(filepath.Join(folder, jobsPrefix(c.Peer.Name)+"*.sock"))
	return slices.DeleteFunc(sockets, func(socket string) bool {
		port, _ := os.ReadFile(portFile(socket))
		return own != "" && len(port) > 0 && string(port) != own || !inbound.LeftBehind(socket)
	})
}

// forget removes what jobsOutlived has found when a TTL has passed twice, if this process lasts
// so long: no job relies on those peers any more.
func (c *Config) forget(sockets []string) {
	if len(sockets) == 0 {
		return
	}
	time.AfterFunc(2*cmp.Or(c.Peer.TTL, conch.DefaultTTL), func() {
		for _, socket := range sockets {
			if port, _ := os.ReadFile(portFile(socket)); len(port) == 0 || string(port) != c.port() {
				continue // it may be another cluster's, with a longer TTL
			}
			if l, err := inbound.ListenUnix(socket); err == nil {
				os.Remove(portFile(socket))
				l.Close()
			}
		}
	})
}

func portFile(socket string) string { return strings.TrimSuffix(socket, ".sock") + portSuffix }
