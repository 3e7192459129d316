package bench

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/testkit/certstest"
)

// certificates issues one for each of so many peers, and returns their directory.
func certificates(b *testing.B, peers int) string {
	b.Helper()
	authority := certstest.New(b, b.TempDir())
	for i := range peers {
		authority.Peer(b, peerName(i))
	}
	return authority.Dir
}

func peerName(i int) string { return fmt.Sprintf("p%d", i) }

// BenchmarkHandoffTLS compares handoffs on encrypted links with those on others, in short
// stretches that take turns, so that whatever else the machine does befalls both.
func BenchmarkHandoffTLS(b *testing.B) {
	const turns = 10
	authority := certstest.New(b, b.TempDir())
	for _, name := range []string{"a", "b", "c"} {
		authority.Peer(b, name)
	}
	for _, peers := range []int{2, 3} {
		b.Run(fmt.Sprintf("peers=%d", peers), func(b *testing.B) {
			var plain, encrypted sample
			for range turns {
				one := handoffs(b, compete(b, peers, peerTask{Entries: b.N/turns + 100}))
				other := handoffs(b, compete(b, peers, peerTask{Entries: b.N/turns + 100, Certs: authority.Dir}))
				plain, encrypted = append(plain, one...), append(encrypted, other...)
			}
			b.ReportMetric(0, "ns/op")
			plain.report(b, "plain-")
			encrypted.report(b, "tls-")
			b.ReportMetric(float64(encrypted.quantile(0.5))/float64(plain.quantile(0.5)), "tls/plain")
		})
	}
}

// BenchmarkHandshake is what both sides of a connection between two peers spend on it, with
// reading the files.
func BenchmarkHandshake(b *testing.B) {
	dir := certificates(b, 2)
	open := func(name string) *certs.Source {
		s, err := certs.Open(certs.Settings{Cert: filepath.Join(dir, name+".pem")}, nil)
		if err != nil {
			b.Fatal(err)
		}
		return s
	}
	client, server := open(peerName(0)), open(peerName(1))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			if secure := tls.Server(conn, server.Server(nil, certs.Peer)); secure.Handshake() == nil {
				secure.Write([]byte("x"))
			}
			conn.Close()
		}
	}()
	for b.Loop() {
		conn, err := tls.Dial("tcp", listener.Addr().String(), client.Client(peerName(1)))
		if err != nil {
			b.Fatal(err)
		}
		if _, err := io.ReadFull(conn, make([]byte, 1)); err != nil {
			b.Fatal(err)
		}
		conn.Close()
	}
}

// BenchmarkMeet is how long it takes until 30 peers, which start at once in one process, have
// all met.
func BenchmarkMeet(b *testing.B) {
	const peers = 30
	dir := certificates(b, peers)
	for _, encrypted := range []bool{false, true} {
		b.Run(fmt.Sprintf("peers=%d/tls=%v", peers, encrypted), func(b *testing.B) {
			for range b.N {
				all := meet(b, peers, func(c *conch.Config) {
					if encrypted {
						c.TLS.Cert = filepath.Join(dir, c.Name+".pem")
					}
				})
				b.StopTimer()
				for _, peer := range all {
					go peer.Close()
				}
				for _, peer := range all {
					peer.Close()
				}
				b.StartTimer()
			}
		})
	}
}

// meet starts peers, and returns when all see each other.
func meet(b *testing.B, peers int, change func(*conch.Config)) (all []*conch.Peer) {
	b.Helper()
	addrs, named := addresses(b, peers), make(conch.Peers)
	for _, addr := range addrs {
		named[peerName(len(named))] = addr
	}
	for i := range peers {
		config := conch.Config{Name: peerName(i), Peers: named, TTL: time.Minute}
		change(&config)
		peer, err := conch.Join(b.Context(), config)
		if err != nil {
			b.Fatal(err)
		}
		all = append(all, peer)
	}
	for _, peer := range all {
		for {
			changed := peer.PeersChanged()
			if !slices.ContainsFunc(peer.Status().Peers, func(p conch.PeerStatus) bool { return !p.Up }) {
				break
			}
			<-changed
		}
	}
	return all
}
