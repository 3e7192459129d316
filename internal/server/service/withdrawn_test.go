package service

import (
	"crypto/tls"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/certstest"
	"github.com/conchlock/conch/internal/virtual"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// frame returns the body of a call that streams.
func frame(request string) string { return "\x00\x00\x00\x00" + string(rune(len(request))) + request }

// founder starts a managed cluster with the voter a, and the member b, which is down.
func founder(t *testing.T) *conch.Peer {
	t.Helper()
	peer, err := virtual.NewWorld().Join(t.Context(), conch.Config{Name: "a", Peers: virtual.Peers(2), Voters: []string{"a"}, Managed: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = peer.Close() })
	return peer
}

// outlasts makes a call that waits, and wants it to be refused within a second of a change.
func (r *ruled) outlasts(who rules.Identity, call, body string, change func()) {
	r.t.Helper()
	answer := make(chan *httptest.ResponseRecorder, 1)
	go func() { answer <- r.as(who, call, body) }()
	select {
	case w := <-answer:
		r.t.Fatalf("%s has ended early: %s", call, w.Body)
	case <-time.After(20 * time.Second):
	}
	change()
	select {
	case w := <-answer:
		if !strings.Contains(w.Body.String(), "permission_denied") {
			r.t.Errorf("%s has ended with %s", call, w.Body)
		}
	case <-time.After(time.Second):
		r.t.Errorf("%s goes on", call)
	}
}

func TestCallsEndWithTheirRight(t *testing.T) {
	for call, body := range map[string]string{
		"Views/Watch":       frame(`{"lock": "idle"}`),
		"Peers/Watch":       frame(`{}`),
		"Voters/Change":     frame(`{"add": "b", "author": {"by": "test"}}`),
		"Records/PutNote":   `{"lock": "held", "note": "bmV3", "author": {"by": "test"}}`,
		"Records/Forget":    `{"lock": "held", "author": {"by": "test"}}`,
		"Records/PauseJob":  `{"lock": "held", "author": {"by": "test"}}`,
		"Records/ResumeJob": `{"lock": "held", "author": {"by": "test"}}`,
	} {
		t.Run(call, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				peer := founder(t)
				if _, err := peer.Mutex("held").Lock(t.Context(), conch.Once("1")); err != nil {
					t.Fatal(err)
				}
				r := obey(t, New(env.Open(peer)), rule("program:report", "*", "take")+rule("program:report", "*", "voters"))
				defer r.end()
				r.outlasts(report, call, body, func() { r.change(rule("program:other", "*", "take")) })
			})
		})
	}
}

func TestRemovedPeerIsNoClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := founder(t)
		r, bare := obey(t, New(env.Open(peer)), rule("anyone", "*", "see")), &ruled{Server: New(env.Open(peer)), t: t}
		defer r.end()
		defer bare.end()
		want := func(r *ruled, who rules.Identity, code int) {
			t.Helper()
			if w := r.as(who, "Views/Get", "{}"); w.Code != code {
				t.Errorf("%s: %d, want %d: %s", who, w.Code, code, w.Body)
			}
		}
		bare.outlasts(rules.Peer("b"), "Views/Watch", frame("{}"), func() {
			if _, err := peer.ChangeVoters(t.Context(), conch.Change{Remove: "b"}, conch.Request{By: "test"}, nil); err != nil {
				t.Fatal(err)
			}
		})
		for _, r := range []*ruled{r, bare} {
			want(r, rules.Peer("b"), 403)
			want(r, rules.Peer("a"), 200)
			want(r, rules.Program("b"), 200)
			want(r, rules.Peer("never-a-member"), 200)
		}
		r.change(rule("peer:b", "*", "see"))
		want(r, rules.Peer("b"), 200)
	})
}

// A waiting Acquire keeps its session alive, and with it all holds of that session.
func TestRemovedPeerLosesItsUpgradedConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := founder(t)
		if _, err := peer.Mutex("held").Lock(t.Context()); err != nil {
			t.Fatal(err)
		}
		s, l := New(env.Open(peer)), virtual.NewListener()
		defer s.Close()
		ca := certstest.New(t, t.TempDir())
		certsOf := func(name string) *certs.Source {
			source, err := certs.Open(certs.Settings{Cert: ca.Peer(t, name)}, nil)
			if err != nil {
				t.Fatal(err)
			}
			return source
		}
		s.Serve(inbound.Secure(l, inbound.Door{Certs: certsOf("a")}))
		socket, err := l.Dial(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		c, ended := upgrade(t, tls.Client(socket, certsOf("b").Client("a", "http/1.1"))), make(chan error, 1)
		defer c.Close()
		request := &conchv1.AcquireRequest{Session: open(t, s).ID(), RequestId: "1", Lock: "held"}
		go func() {
			ended <- directly(t.Context(), c, conchv1connect.LocksAcquireProcedure, request, new(conchv1.AcquireResponse))
		}()
		select {
		case err := <-ended:
			t.Fatalf("the call of a member has ended: %v", err)
		case <-time.After(time.Minute):
		}
		synctest.Wait() // A periodic check of the connection may be due now.
		if _, err := peer.ChangeVoters(t.Context(), conch.Change{Remove: "b"}, conch.Request{By: "test"}, nil); err != nil {
			t.Fatal(err)
		}
		// The connection stays open until the next periodic check, so each call needs a check of its own.
		free := &conchv1.AcquireRequest{Session: request.GetSession(), RequestId: "2", Lock: "free"}
		err = directly(t.Context(), c, conchv1connect.LocksAcquireProcedure, free, new(conchv1.AcquireResponse))
		if err == nil || !strings.Contains(err.Error(), "not a member") {
			t.Errorf("a new call of the removed peer: %v, want a refusal", err)
		}
		select {
		case err := <-ended:
			if err == nil {
				t.Error("the removed peer has got the lock")
			}
		case <-time.After(time.Second):
			t.Error("the call of the removed peer goes on")
		}
	})
}
