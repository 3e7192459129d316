package transport_test

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/testkit/certstest"
	"github.com/conchlock/conch/internal/testkit/linktest"
)

// log is a log that a test reads while it is written.
type log struct {
	mu      sync.Mutex
	text    bytes.Buffer
	written sync.Cond
}

func (l *log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.written.Broadcast()
	return l.text.Write(p)
}

// until waits until the log has all these words.
func (l *log) until(words ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.written.L = &l.mu
	for slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(l.text.String(), w) }) {
		l.written.Wait()
	}
}

// A link outlives the certificates that it was made with. Its connection is renewed when the
// files of this side have changed, and when the certificate of the other side ends soon and
// there is a new one; if that fails, it stays.
func TestRenewal(t *testing.T) {
	checkGoroutines(t)
	n := newSecureNetwork(t)
	var said log
	cfg := n.config(linktest.Config("a", 1))
	cfg.Logger = slog.New(slog.NewTextHandler(&said, nil))
	tr, a := start(t, cfg)
	n.lead("a", tr.Addr().String())
	b, _ := linktest.Start(t, n, linktest.Config("b", 1), false)
	a.WaitUp("b")
	b.WaitUp("a")

	now := time.Now()
	issue := func(by *certstest.Authority, name string, d time.Duration) {
		t.Helper()
		(&certstest.Authority{Dir: n.authority.Dir, Authority: by.Authority}).Issue(t, certs.Identity{Kind: certs.Peer, Name: name}, now, now.Add(d))
	}
	ends := func() time.Duration { return tr.CertificateEnds("b").Sub(now).Round(time.Minute) }
	// renew wants the certificate of b to be another one then, once somebody looks at a time.
	renew := func(what string, at time.Time, want time.Duration) {
		t.Helper()
		tr.RenewOne(at)
		for deadline := time.Now().Add(linktest.Patience); ends() != want && time.Now().Before(deadline); {
			a.Send("b", 1)
			b.WaitReceived("a", a.Sent())
		}
		if got := ends(); got != want {
			t.Fatalf("%s: the certificate of b ends after %v, want %v", what, got, want)
		}
	}
	issue(n.authority, "b", 2*time.Hour)
	renew("nothing has changed for a", now, time.Hour)
	issue(n.authority, "a", time.Hour)
	renew("a has a new certificate", now, 2*time.Hour)
	issue(n.authority, "b", 3*time.Hour)
	renew("the certificate of b is young", now, 2*time.Hour)
	renew("the certificate of b ends soon", now.Add(100*time.Minute), 3*time.Hour)

	issue(n.authority, "a", 2*time.Hour)
	issue(n.authority, "b", 4*time.Hour)
	n.lead("b", "") // who connects from now on is turned away
	renew("b cannot be reached again", now, 3*time.Hour)
	said.until("a connection cannot be renewed, and goes on as it is")
	for h, p := range map[*linktest.Handler]linktest.Peer{a: a.Peer("b"), b: b.Peer("a")} {
		if len(p.Contacts) != 1 || p.Ups != 1 || !p.Up {
			t.Errorf("%v: contacts %v, up %d times, %q", h, p.Contacts, p.Ups, p.Reasons)
		}
	}
}

// What is wrong with a connection is said on both sides, and nobody is let in.
func TestRefusedConnection(t *testing.T) {
	checkGoroutines(t)
	authority := certstest.New(t, t.TempDir())
	now := time.Now()
	for _, c := range []struct {
		name        string
		from, until time.Duration
		atA, atB    string
	}{
		{"expired", -2 * time.Hour, -time.Hour, "it refuses this side: the certificate of peer a expired", "the certificate of peer a expired"},
		{"future", 2 * time.Hour, 3 * time.Hour, "it refuses this side: the certificate of peer a is not valid before", "the certificate of peer a is not valid before"},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := newNetwork(t)
			n.authority = authority
			cfgA := n.config(linktest.Config("a", 1)) // issues a good one
			bad := authority.Issue(t, certs.Identity{Kind: certs.Peer, Name: "a"}, now.Add(c.from), now.Add(c.until))
			source, err := certs.Open(certs.Settings{Cert: bad}, nil)
			if err != nil {
				t.Fatal(err)
			}
			var said log
			cfgB := n.config(linktest.Config("b", 1))
			cfgB.Logger = slog.New(slog.NewTextHandler(&said, nil))
			trB, b := start(t, cfgB)
			n.lead("b", trB.Addr().String())
			cfgA.Certs = source
			trA, a := start(t, cfgA)
			n.lead("a", trA.Addr().String())
			a.Wait("b", "says "+c.atA, func(p *linktest.Peer) bool { return strings.Contains(strings.Join(p.Reasons, "\n"), c.atA) })
			b.Wait("a", "says "+c.atB, func(p *linktest.Peer) bool { return strings.Contains(strings.Join(p.Reasons, "\n"), c.atB) })
			said.until("refused a connection", c.atB)
		})
	}
}
