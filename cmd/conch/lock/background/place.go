package background

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/server/daemon"
)

// ErrNameTaken ends the sentence that says that the peer's address is in use.
var ErrNameTaken = errors.New("by another job, or by conch peer: if conch peer runs on this machine, omit --name")

// Place is where jobs meet that share a peer: see peer.go.
type Place struct {
	path  string
	flags []string // of the peer
}

// Attachment is a job's part in the peer.
type Attachment struct {
	Addr string          // where the peer serves programs
	Gone context.Context // ends with the peer

	conn net.Conn
}

// endTime is how long a peer in the background may take to end.
const endTime = 5 * time.Second

// Join gets a part in the peer, which is started if need be. The peer's warnings go to
// stderr then.
func (p *Place) Join(ctx context.Context, stderr io.Writer) (*Attachment, error) {
	for {
		conn, err := attach(ctx, p.path+".jobs")
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil { // nobody is there, or was about to end, and has
			if err := callJobsPeer(ctx, stderr, append([]string{p.path}, p.flags...)); err != nil {
				return nil, err
			}
			continue
		}
		gone, end := context.WithCancel(context.Background())
		go func() {
			_, _ = io.Copy(io.Discard, conn) // However the connection ends, the peer is gone.
			end()
		}()
		return &Attachment{Addr: local.UnixPrefix + p.path + ".sock", Gone: gone, conn: conn}, nil
	}
}

// Close gives the part back, and returns when the peer has ended, unless other jobs need it.
func (p *Attachment) Close() error {
	// These calls fail only if the peer has ended already.
	_ = p.conn.(*net.UnixConn).CloseWrite()
	_ = p.conn.SetReadDeadline(time.Now().Add(endTime))
	<-p.Gone.Done()
	return p.conn.Close()
}

// Leave gives the part back, and waits for nothing.
func (p *Attachment) Leave() error { return p.conn.Close() }

// attach connects a job to its peer, and returns when that is ready.
func attach(ctx context.Context, socket string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	b := []byte{'j'}
	if _, err = conn.Write(b); err == nil {
		_, err = io.ReadFull(conn, b)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// PlaceFor says where the jobs find their peer; an error, that they cannot share one. Jobs
// that say different things of the cluster do not meet there, nor do those of different
// services of systemd, which kills what is left when a service ends.
func PlaceFor(s settings.Peer) (*Place, error) {
	peers, err := s.Peer.Discovery.Peers()
	if err != nil {
		return nil, err
	}
	same := sha256.New()
	fmt.Fprintf(same, "%v %q", peers, systemdService())
	var flags []string
	for _, name := range slices.Sorted(maps.Keys(s.Given)) {
		for _, v := range s.Given[name] {
			flags = append(flags, "--"+name+"="+v)
		}
		// Only the content of the file counts, and another job may allow plain text by its environment.
		if name != "peers-file" && name != "plain-text" {
			fmt.Fprintf(same, " %s=%q", name, s.Given[name])
		}
	}
	path, err := daemon.JobsPlace(s.Peer.Name, same.Sum(nil)[:8])
	return &Place{path, flags}, err
}

// systemdService names the service in which this process runs; empty if it is in none.
func systemdService() string {
	groups, _ := os.ReadFile("/proc/self/cgroup")
	for line := range strings.Lines(string(groups)) { // ID:CONTROLLERS:PATH
		if line = strings.TrimSpace(line); strings.HasSuffix(line, ".service") {
			return line[strings.LastIndexByte(line, ':')+1:]
		}
	}
	return ""
}
