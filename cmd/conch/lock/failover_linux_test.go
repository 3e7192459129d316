package lock

import (
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/nameserver"
	"github.com/conchlock/conch/internal/testkit/proxy"
)

// forward starts a proxy at one address that leads to another.
func forward(t *testing.T, from, to string, intercept func(client, server net.Conn) io.Writer) *proxy.Proxy {
	t.Helper()
	l, err := net.Listen("tcp", from)
	if err != nil {
		t.Fatal(err)
	}
	p := proxy.New(l, proxy.Config{Dial: func() (net.Conn, error) { return net.Dial("tcp", to) }, Intercept: intercept})
	t.Cleanup(p.Close)
	return p
}

// outlastLeases waits until the present leases have ended, and fails as soon as a job is lost.
func (s *site) outlastLeases(at int) {
	over := time.Now().Add(conch.DefaultTTL)
	s.await(at, "the old leases to end", func(*client.Client) bool { return time.Now().After(over) })
}

// A holder and a waiter at a peer that loses its majority go on at the other peers.
func TestJobsLeaveCutOffPeer(t *testing.T) {
	longtest.Skip(t)
	longtest.SkipUnderRace(t)
	t.Parallel()
	s := newSite(t)
	var links []*proxy.Proxy
	for _, addr := range s.listen[1:] {
		link := forward(t, "127.0.0.1:0", addr, nil)
		at := slices.IndexFunc(s.flags[0], func(flag string) bool { return strings.HasSuffix(flag, "="+addr) })
		s.flags[0][at], links = strings.Replace(s.flags[0][at], addr, link.Addr(), 1), append(links, link)
	}
	s.stop(0, syscall.SIGTERM)
	s.start(0)
	s.settle()
	all := strings.Join(s.serve, ",")
	s.run("lock", all, all)
	for _, link := range links {
		link.Set(func(f *proxy.Faults) { f.Stall = true })
	}
	s.outlastLeases(1)
	s.finish()
}

// The first address accepts connections and never answers.
func TestShortWaitGetsPastSilentAddress(t *testing.T) {
	longtest.Skip(t)
	longtest.SkipUnderRace(t)
	t.Parallel()
	s := newSite(t)
	silent := forward(t, "127.0.0.1:0", s.serve[0], nil)
	silent.Set(func(f *proxy.Faults) { f.Stall = true })
	for _, flags := range [][]string{{"--try"}, {"--wait", "2s"}} {
		args := []string{"lock", "x", "--tls-cert", s.cert, "--addr", silent.Addr() + "," + s.serve[1]}
		conchtest.Spawn(t, os.Args[0], slices.Concat(args, flags, []string{"--", "true"})...).Exits(0)
	}
}

// writerFunc is a function that implements io.Writer.
type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// The connections to the only address go silent, as when a firewall forgets them. New ones work.
func TestLeaderSurvivesDeadConnection(t *testing.T) {
	longtest.Skip(t)
	longtest.SkipUnderRace(t)
	t.Parallel()
	s := newSite(t)
	var forgotten atomic.Bool
	firewall := forward(t, "127.0.0.1:0", s.serve[0], func(_, server net.Conn) io.Writer {
		old := !forgotten.Load()
		return writerFunc(func(b []byte) (int, error) {
			if old && forgotten.Load() {
				return len(b), nil
			}
			return server.Write(b)
		})
	})
	s.run("lead", firewall.Addr(), firewall.Addr())
	forgotten.Store(true)
	s.outlastLeases(0)
	s.finish()
}

// A name gets a new address, and then the peer at the old one dies. The first name server is
// silent, and the second takes 200 ms.
func TestJobFollowsSlowName(t *testing.T) {
	longtest.Skip(t)
	longtest.SkipUnderRace(t)
	t.Parallel()
	if !nameserver.Inside(t, "nameserver 127.0.53.1\nnameserver 127.0.53.2\noptions timeout:30\n", conchtest.AsConch+"=") {
		return
	}
	var ip atomic.Value
	ip.Store(netip.MustParseAddr("127.0.1.1"))
	nameserver.Silent(t, "127.0.53.1")
	nameserver.Serve(t, "127.0.53.2", func() netip.Addr {
		<-time.After(200 * time.Millisecond)
		return ip.Load().(netip.Addr)
	})
	s := newSite(t)
	old := forward(t, "127.0.1.1:7420", s.serve[0], nil)
	forward(t, "127.0.1.2:7420", s.serve[1], nil)
	s.run("lock", "conch.example.test:7420", s.socket(2))
	ip.Store(netip.MustParseAddr("127.0.1.2"))
	old.Set(func(f *proxy.Faults) { f.Stall = true })
	s.stop(0, syscall.SIGKILL)
	s.outlastLeases(1)
	s.finish()
}
