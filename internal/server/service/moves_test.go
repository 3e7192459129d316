package service

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// Whatever ends the first peer's part, the hold goes on beside a waiter of the next one, and
// its unlock frees the lock at once.
func TestHoldMoves(t *testing.T) {
	for name, fault := range map[string]func(*traveler){
		"nothing":     func(*traveler) {},
		"stop":        func(p *traveler) { p.stop("a") },
		"peer closed": func(p *traveler) { p.must(nil, p.peer("a").Close()) },
		"crash":       func(p *traveler) { p.world.Crash(p.peer("a")); p.wantEnded(true) },
		"cut":         func(p *traveler) { p.cut("a", true) },
		"silence":     func(p *traveler) { time.Sleep(fleetTTL * 6 / 10); p.wantEnded(true) },
		"parent dies": func(p *traveler) { p.die(false) },
		"session closed": func(p *traveler) {
			p.must(p.calls.Close(p.t.Context(), &conchv1.CloseRequest{Session: p.session}))
		},
	} {
		for _, share := range []*conchv1.Share{nil, {Of: 2}} {
			t.Run(fmt.Sprint(name, "/", share.GetOf()), func(t *testing.T) {
				report := withFleet(t, func(t *testing.T, f *fleet) {
					p := f.enter(share).withTicket()
					rival := f.rival("b")
					p.keep()
					fault(p)
					time.Sleep(fleetTTL / 20)
					p = p.moveTo("b")
					p.keep()
					f.cut("a", false)
					if p.keep(); happens(rival, 1) {
						t.Fatal("a rival has entered during the hold")
					}
					if answer := p.release(); answer.GetEnded() || !happens(rival, fleetTTL/10) {
						t.Errorf("the unlock does not free the lock: %v", answer)
					}
				})
				if x := report.Totals; x.Moves != 1 || x.Exits != 2 || x.Lost+x.Died+x.Inside != 0 {
					t.Errorf("the traces say %+v", x)
				}
			})
		}
	}
}

// A slow Release at the first peer voids the ticket. The second peer must not call that a loss.
func TestSlowReleaseIsNoLoss(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		old := f.enter(nil).withTicket()
		p := old.moveTo("b")
		old.release()
		time.Sleep(fleetTTL / 4)
		if answer := p.release(); answer.GetLost() {
			t.Errorf("Release: %v", answer)
		}
	})
}

// A cut-off peer sees its lease end while the program still talks to it. It must not release
// the hold, which has moved.
func TestOldLeaseEnds(t *testing.T) {
	report := withFleet(t, func(_ *testing.T, f *fleet) {
		old := f.enter(nil).withTicket()
		f.cut("a", true)
		p := old.moveTo("b")
		for range 8 {
			time.Sleep(fleetTTL / 7)
			old.poll(0)
			p.poll(0)
		}
		f.cut("a", false)
		p.keep()
		p.release()
	})
	if report.Totals.Lost != 0 {
		t.Errorf("the traces say %+v", report.Totals)
	}
}

// The voters' records of a ticket survive when all peers are restarted.
func TestHoldSurvivesAllPeers(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		p, first := f.enter(nil).withTicket(), f.servers["a"]
		for _, do := range []func(string){f.stop, f.start} {
			for _, name := range []string{"a", "b", "c"} {
				do(name)
			}
		}
		if !first.Outlived() {
			t.Error("a has let a hold go, and does not say that it is outlived")
		}
		rival := f.rival("c")
		if p.moveTo("a").keep(); happens(rival, 1) || first.Outlived() {
			t.Errorf("a rival has entered, or a is still outlived (%t)", first.Outlived())
		}
	})
}

// After a reboot no voter remembers its votes, so the peer that was outlived must hold all back.
func TestRebootWaitsForHold(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		f.enter(nil).withTicket()
		for _, do := range []func(string){f.stop, f.world.Reboot, f.start} {
			for _, name := range []string{"a", "b", "c"} {
				do(name)
			}
		}
		if rival := f.rival("c"); happens(rival, fleetTTL*9/10) || !happens(rival, fleetTTL) {
			t.Error("the rival does not enter soon after the lease")
		}
	})
}

func TestTicketWhileStopping(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		p, drained := f.enter(nil), make(chan struct{})
		go func() {
			p.calls.sessions.Stop()
			p.calls.sessions.Drain(func(string) {})
			close(drained)
		}()
		if happens(drained, fleetTTL/10) {
			t.Fatal("the peer does not wait for a hold without a ticket")
		}
		if answer := p.poll(0); !answer.GetStopping() || len(answer.GetLeases()) != 1 {
			t.Fatalf("a stopping peer says %v", answer)
		}
		first := p.withTicket().ticket
		if happens(drained, fleetTTL/40) {
			t.Error("the peer lets the hold go while its ticket may be on the way")
		}
		if !happens(drained, fleetTTL/40+1) || p.withTicket().ticket != first {
			t.Error("the peer still waits, or gives another ticket the second time")
		}
		p.wantEnded(true)
		f.refused(p.setNote("late", 1), connect.CodeUnavailable, "stopped renewing")
		p.moveTo("b").keep()
	})
}

func TestCertainDeathFreesLock(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		f.enter(nil).withTicket().moveTo("b").die(true)
		if !happens(f.rival("c"), fleetTTL/10) {
			t.Error("the lock waits for a program that is dead")
		}
	})
}

// The reason for the refusal depends on whether the rival's voter is in the first majority that
// answers. So the ticket is shown at that voter, or while it is down.
func TestHoldIsNotResumed(t *testing.T) {
	for at, reason := range map[string]string{"a": "has gone to another holder", "b": "no longer know it"} {
		report := withFleet(t, func(t *testing.T, f *fleet) {
			p := f.enter(nil).withTicket()
			if rival := f.rival("a"); happens(rival, fleetTTL) || !happens(rival, fleetTTL*6/10) {
				t.Error("a silent program does not keep its lock for between one TTL and one and a half")
			}
			if at != "a" {
				f.stop("a")
			}
			f.refused(p.at(at).resume(t.Context()), connect.CodeFailedPrecondition, reason)
		})
		if report.Totals.Lost != 1 {
			t.Errorf("at %s, the traces say %+v", at, report.Totals)
		}
	}
}

func TestNotesMove(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		p := f.enter(nil).withTicket()
		for i, name := range []string{"b", "a", "a", "c"} {
			note := fmt.Sprint("before move ", i)
			f.must(nil, p.setNote(note, 0))
			f.must(p.calls.Complete(t.Context(), &conchv1.CompleteRequest{Session: p.session, Lock: "x", Token: p.token, Run: &conchv1.Run{Key: note}}))
			p = p.moveTo(name)
			answer, err := p.calls.Recall(t.Context(), &conchv1.RecallRequest{Session: p.session, Lock: "x", Token: p.token})
			if m := answer.GetMemo(); err != nil || string(m.GetNote()) != note || len(m.GetRuns()) != i+1 {
				t.Errorf("at %s the lock remembers %v, %v", name, m, err)
			}
		}
		f.must(nil, p.resume(t.Context(), func(r *conchv1.ResumeRequest) { r.Sequence = 7 }))
		f.refused(p.setNote("from before the move", 7), connect.CodeAborted, "overtaken")
		f.must(nil, p.setNote("last", 8))
		p.keep()
	})
}

// A downgrade takes effect whether it reaches the old peer, the new one, or neither.
func TestDowngradeMoves(t *testing.T) {
	for _, where := range []string{"a", "b", "nowhere"} {
		withFleet(t, func(t *testing.T, f *fleet) {
			p := f.enter(nil).withTicket()
			if where == "b" {
				p = p.moveTo("b")
			}
			if where != "nowhere" {
				f.must(p.calls.Downgrade(t.Context(), &conchv1.DowngradeRequest{Session: p.session, Lock: "x", Token: p.token}))
			}
			p = p.at("c")
			f.must(nil, p.resume(t.Context(), func(r *conchv1.ResumeRequest) { r.Share = new(conchv1.Share) }))
			p.keep()
			f.refused(p.at("b").resume(t.Context()), connect.CodeAborted, "downgraded meanwhile")
			f.enter(new(conchv1.Share)).release()
			rival := f.rival("c")
			if p.keep(); happens(rival, 1) {
				t.Errorf("%s: a writer has entered beside a reader", where)
			}
		})
	}
}

// Views show a hold once, at its new peer, and demands reach it there.
func TestSteerMovedHold(t *testing.T) {
	for _, share := range []*conchv1.Share{nil, {}} {
		withFleet(t, func(t *testing.T, f *fleet) {
			p, began := f.enter(share).withTicket(), time.Now()
			time.Sleep(fleetTTL / 12)
			p = p.moveTo("b")
			seen, err := f.peer("c").Look(t.Context(), "x")
			f.must(seen, err)
			if l := seen.Lock("x"); len(l.Sharers) > 1 || l.Holder.Peer != "b" || l.Holder.Label != "job" || l.Holder.Since.After(began) {
				t.Errorf("the view has %+v of %d sharers", l.Holder, len(l.Sharers))
			}
			f.must(f.peer("c").AskHolder(t.Context(), "x", conch.Request{By: "operator"}))
			if answer := p.poll(0); answer.GetLeases()[0].GetAskedBy() != "operator" {
				t.Errorf("the holder was not asked: %v", answer)
			}
			f.must(f.peer("c").EndAnyHold(t.Context(), "x", conch.Request{By: "operator", Reason: "it hangs"}))
			p.wantEnded(false)
			rival := f.rival("c")
			if happens(rival, fleetTTL/10) {
				t.Error("a forced end does not wait for the holder")
			}
			f.refused(p.at("c").resume(t.Context()), connect.CodeFailedPrecondition, "ended by force")
			if p.release(); !happens(rival, fleetTTL/10) {
				t.Error("the unlock after a forced end does not free the lock")
			}
		})
	}
}

// A Resume that arrives after the unlock must not keep the lock for nobody.
func TestResumeAfterRelease(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		p := f.enter(nil).withTicket()
		time.Sleep(fleetTTL * 6 / 10)
		if answer := p.release(); !answer.GetLetGo() || answer.GetLost() {
			t.Errorf("Release of a hold that was let go: %v", answer)
		}
		f.refused(p.resume(t.Context()), connect.CodeFailedPrecondition, "has released")
		if !happens(f.rival("c"), fleetTTL/10) {
			t.Error("the lock is still taken")
		}
	})
}

// The session ends while the voters are being asked. Their answer must neither free the
// lock, nor leave it with a peer that renews it for ever.
func TestResumeIsWithdrawn(t *testing.T) {
	withFleet(t, func(t *testing.T, f *fleet) {
		p := f.enter(nil).withTicket().at("b")
		f.cut("b", true)
		go func() { _ = p.resume(context.Background()) }()
		synctest.Wait()
		f.must(p.calls.Close(t.Context(), &conchv1.CloseRequest{Session: p.session}))
		synctest.Wait()
		f.cut("b", false)
		if rival := f.rival("c"); happens(rival, fleetTTL*9/10) || !happens(rival, fleetTTL) {
			t.Error("the rival does not enter soon after the lease")
		}
	})
}
