package service

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// edited returns a change to the ticket in a request.
func (f *fleet) edited(change func(*ticket)) func(*conchv1.ResumeRequest) {
	return func(r *conchv1.ResumeRequest) {
		t, err := parseTicket(r.GetTicket(), "conch", "x")
		f.must(t, err)
		change(&t)
		r.Ticket = t.encode()
	}
}

// A bad ticket is refused, and disturbs neither the hold nor the tokens.
func TestBadTickets(t *testing.T) {
	type request = conchv1.ResumeRequest
	const bad, over, used = connect.CodeInvalidArgument, connect.CodeFailedPrecondition, connect.CodeAborted
	withFleet(t, func(t *testing.T, f *fleet) {
		p := f.enter(nil).withTicket().moveTo("c").moveTo("b")
		for _, c := range []struct {
			change func(*request)
			code   connect.Code
			words  string
		}{
			{func(r *request) { r.Ticket = "" }, bad, "not a ticket"},
			{func(r *request) { r.Ticket = r.Ticket[:60] }, bad, "damaged"},
			{func(r *request) { r.Lock = "y" }, bad, `lock "x", not for "y"`},
			{func(r *request) { r.Move = 0 }, bad, "move is missing"},
			{func(r *request) { r.Move = 1 }, used, "already taken the hold over"},
			{func(r *request) { r.Move = 2 }, used, "already taken the hold over"},
			{f.edited(func(t *ticket) { t.Cluster = "other" }), bad, `cluster "other", but this peer belongs to "conch"`},
			{f.edited(func(t *ticket) { t.Peer = "A" }), bad, "damaged"},
			{f.edited(func(t *ticket) { t.Time = algo.MaxTime + 1 }), bad, "damaged"},
			{f.edited(func(t *ticket) { t.Token = 1 << 60 }), bad, "damaged"},
			{f.edited(func(t *ticket) { t.Of = 3 }), bad, "damaged"},
			{f.edited(func(t *ticket) { t.Key++ }), over, "no longer know it"},
			{f.edited(func(t *ticket) { t.Token = 1 << 52 }), over, "no longer know it"},
			{f.edited(func(t *ticket) { t.Peer = "nobody" }), over, "no longer know it"},
		} {
			for name := range f.servers {
				f.refused(p.at(name).resume(t.Context(), c.change), c.code, c.words)
			}
			p.poll(0)
		}
		f.must(nil, p.resume(t.Context(), func(r *request) { r.Move = 2 })) // Its own session may repeat the call.
		p.keep()
		p.release()
		time.Sleep(fleetTTL / 20)
		f.refused(p.at("c").resume(t.Context()), over, "was released")
		if next := f.enter(nil); next.token > p.token+1<<20 {
			t.Errorf("token %d follows %d", next.token, p.token)
		}
	})
}

// During an upgrade, a step moves between peers of different releases.
func TestStepTicketsOfAllReleases(t *testing.T) {
	const common = `{"cluster":"conch","lock":"x","time":7,"peer":"a","incarnation":1,"token":9,"key":5,"lowest":9,"since":1000,"step":true`
	for owner, fields := range map[string]string{"": common + `}`, "build": common + `,"owner":"build"}`} {
		text := ticketPrefix + base64.RawURLEncoding.EncodeToString([]byte(fields))
		parsed, err := parseTicket(text, "conch", "x")
		if m := parsed.move(1, algo.Share{}); err != nil || !m.Step || m.Owner != owner || newTicket("conch", "x", *m).encode() != text {
			t.Errorf("%s gives %+v, %v", fields, m, err)
		}
	}
}

func TestResumeNeedsRight(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		p := f.enter(nil).withTicket()
		stranger := p.at("b")
		f.servers["b"].Obey(func() *rules.Set { return new(rules.Set) }, func(audit.Refusal) {})
		f.refused(stranger.resume(t.Context()), connect.CodePermissionDenied, `take lock "x"`)
		p.keep()
	})
}

// More tickets come than the peer shows to the voters at once. None is refused for that, and each
// has its answer within half a TTL.
func TestTicketsQueue(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		p := f.enter(nil).withTicket()
		f.cut("b", true)
		var pending sync.WaitGroup
		madeUp := func(lock string) {
			q, began := p.at("b"), time.Now()
			pending.Go(func() {
				err := q.resume(t.Context(), f.edited(func(t *ticket) { t.Lock = lock }), func(r *conchv1.ResumeRequest) { r.Lock = lock })
				if f.refused(err, connect.CodeUnavailable, "no majority"); time.Since(began) > fleetTTL/2 {
					t.Errorf("the answer for %s took %s", lock, time.Since(began))
				}
			})
		}
		for i := range 2048 {
			madeUp(fmt.Sprint(i))
		}
		time.Sleep(fleetTTL / 4)
		madeUp("queued")
		p.must(p.calls.KeepAlive(t.Context(), &conchv1.KeepAliveRequest{Session: p.session}))
		pending.Wait()
		f.cut("b", false)
		p.moveTo("b").release()
	})
}

func TestKeyIsNotTraced(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		p := f.enter(nil).withTicket().moveTo("b")
		p.keep()
		p.release()
		secret, err := parseTicket(p.ticket, "conch", "x")
		f.must(secret, err)
		for name := range f.servers {
			text, err := os.ReadFile(filepath.Join(f.traces, name+".ndjson"))
			if err != nil || !bytes.Contains(text, []byte("checked")) || bytes.Contains(text, fmt.Append(nil, secret.Key)) {
				t.Errorf("the trace of %s lacks the move, or has the key: %v", name, err)
			}
		}
	})
}

// Where holds cannot move, a stop ends them at once, even for a program that could move them.
func TestNoTickets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{t: t, world: virtual.NewWorld()}
		peer, err := f.world.Join(t.Context(), conch.Config{Name: "a", Peers: virtual.Peers(1), Algorithm: "lamport"})
		f.must(peer, err)
		f.servers, f.peers = map[string]*Server{"a": New(env.Open(peer))}, map[string]*conch.Peer{"a": peer}
		defer f.stop("a")
		p := f.enter(nil)
		_, err = p.calls.Ticket(t.Context(), &conchv1.TicketRequest{Session: p.session, Lock: "x", Token: p.token})
		f.refused(err, connect.CodeUnimplemented, "start all peers with relay")
		p.ticket = ticket{Cluster: "conch", Lock: "x", Peer: "a"}.encode()
		f.refused(p.resume(t.Context()), connect.CodeUnimplemented, "start all peers with relay")
		p.calls.sessions.Stop()
		p.wantEnded(false)
	})
}
