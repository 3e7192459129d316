package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/internal/sys/acl"
	"github.com/conchlock/conch/internal/sys/resolve"
)

// tryStart opens and closes what the peer will open, if its directory has no state yet. A first start
// that fails must create no state, because conch init and conch join refuse a directory that has some.
func (c *Config) tryStart(door inbound.Door) error {
	if _, err := os.Stat(filepath.Join(c.Peer.Dir, state.File)); c.Peer.Dir == "" || !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	type trial struct {
		field, place string
		open         func(string) (io.Closer, error)
	}
	tcp := func(addr string) (io.Closer, error) { return resolve.Listen(addr) }
	var trials []trial
	if c.Member && c.Reserved == nil { // A member opens the port for peers before it stores anything.
		trials = append(trials, trial{"Serve", c.Serve, tcp})
	} else if !c.Member {
		listen := c.listedAddr()
		if _, finds := c.Peer.Discovery.(discovery.Finder); finds {
			listen = ":" + invite.DefaultPort
		}
		trials = append(trials, trial{"Listen", cmp.Or(c.Peer.Listen, listen), tcp},
			trial{"Serve", c.Serve, func(addr string) (io.Closer, error) { return inbound.ListenTCP(addr, door) }},
			trial{"Discovery", c.Gossip, tryGossip})
	}
	// The state directory comes before the socket, which would make it with a narrower mode.
	trials = append(trials, trial{"Dir", c.Peer.Dir, makeDir}, trial{"TraceDir", c.Peer.TraceDir, tryFile})
	if c.Socket != "" || !c.OptionalSocket {
		trials = append(trials, trial{"Socket", c.SocketPath(), func(path string) (io.Closer, error) { return inbound.ListenUnixMode(path, c.socketMode()) }})
	}
	for _, t := range trials {
		if t.place == "" {
			continue
		}
		opened, err := t.open(t.place)
		if err != nil {
			return &conch.ConfigError{Field: t.field, Err: err}
		}
		defer opened.Close() // It stays open for now, because two of the peer's own ports may be the same.
	}
	return nil
}

func tryGossip(addr string) (io.Closer, error) {
	l, err := resolve.Listen(addr)
	if err != nil {
		return nil, fmt.Errorf("gossip on %s: %w; is another peer there? Give each its own address (Source.Bind, --serf-addr)", addr, err)
	}
	return l, nil
}

func makeDir(dir string) (io.Closer, error) { return io.NopCloser(nil), acl.MakeDir(dir) }

// tryFile checks that a file can be created in a directory.
func tryFile(dir string) (io.Closer, error) {
	file, err := os.CreateTemp(dir, ".trial")
	if err != nil {
		return nil, fmt.Errorf("no trace can be written in %s: %w; make the folder, and let this user write in it", dir, errors.Unwrap(err))
	}
	return io.NopCloser(nil), errors.Join(file.Close(), os.Remove(file.Name()))
}

// listedAddr returns the peer's own address in the list of peers, or "" if it has none.
func (c *Config) listedAddr() string {
	peers := c.Peer.Peers
	if c.Peer.Discovery != nil {
		peers, _ = c.Peer.Discovery.Peers() // Join reports the error.
	}
	return peers[c.Peer.Name]
}
