package reserved

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// store is a Source with one lock. It grants every visit at once, and leaves the writes to a function.
type store struct {
	Source
	write    func(reservation.Change) error
	refusals int // of the next visits
	misses   int // next visits that find no reservation
}

func (*store) AllowReservations(context.Context, string, time.Duration, bool) error { return nil }

func (s *store) Acquire(ctx context.Context, _ string, _ locker.Request) (locker.Hold, error) {
	if s.refusals > 0 {
		s.refusals--
		return nil, fault.ErrTooMany
	}
	if s.misses > 0 {
		s.misses--
		return nil, fault.ErrNotReserved
	}
	return visit{store: s}, context.Cause(ctx)
}

type visit struct {
	locker.Hold
	store *store
}

func (visit) Token() algo.Token                                       { return 1 }
func (visit) Release() error                                          { return nil }
func (v visit) Reserve(_ context.Context, c reservation.Change) error { return v.store.write(c) }

func (visit) Remember(_ context.Context, change func(*memo.Memo) error) error { return change(nil) }

const length = time.Minute

var terms = Lease{Length: length, Warn: func(string) {}}

func newAgent(t *testing.T, write func(reservation.Change) error) *Agent {
	start := time.Now()
	a := NewAgent(&store{write: write}, func() algo.Instant { return algo.Instant(time.Since(start)) }, "test")
	t.Cleanup(func() { a.Close(fault.ErrClosed) })
	return a
}

func lock(t *testing.T, write func(reservation.Change) error) (locker.Hold, error) {
	return newAgent(t, write).Lock(t.Context(), "x", locker.Request{}, terms)
}

func TestLeaseCountsFromBeforeTheWrite(t *testing.T) {
	for _, pause := range []time.Duration{length / 4, 2 * length} {
		synctest.Test(t, func(t *testing.T) {
			var stored time.Time
			h, err := lock(t, func(reservation.Change) error {
				stored = time.Now()
				<-time.After(pause)
				pause = 0
				return nil
			})
			if err != nil || h.Err() != nil || h.Deadline().After(stored.Add(length)) {
				t.Fatalf("stored at %s, and got %v, %v", stored, h, err)
			}
		})
	}
}

func TestUnconfirmedRenewalExtendsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, err := lock(t, func(c reservation.Change) error {
			if c.Action == reservation.Renew {
				return fault.ErrNotesFull
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		<-time.After(length)
		if err := h.Err(); !errors.Is(err, fault.ErrLost) || !strings.Contains(err.Error(), "no room") {
			t.Errorf("after its lease, the hold has %v", err)
		}
	})
}

func TestHolderStopsBeforeTheRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h locker.Hold
		var atRemoval error
		h, err := lock(t, func(c reservation.Change) error {
			if c.Action == reservation.Remove {
				atRemoval = h.Err()
			}
			return nil
		})
		if err != nil || h.Release() != nil || atRemoval == nil {
			t.Errorf("the hold had not ended when its reservation was removed: %v", err)
		}
	})
}

func TestFailedBeginIsTakenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var last reservation.Action
		_, err := lock(t, func(c reservation.Change) error {
			last = c.Action
			return context.DeadlineExceeded
		})
		if err == nil || last != reservation.Remove {
			t.Errorf("got %v after action %d", err, last)
		}
	})
}

func TestResultOutlastsARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, err := lock(t, func(reservation.Change) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []error{nil, fault.ErrNotesFull} {
			h.(*hold).owner.from.(*store).refusals = 2
			if err := h.Remember(t.Context(), func(*memo.Memo) error { return want }); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
	})
}

func TestCloseWaitsForRemovals(t *testing.T) {
	for name, end := range map[string]func(locker.Hold){
		"an Unlock is under way": func(h locker.Hold) { _ = h.Release() },
		"the hold is lost":       func(h locker.Hold) { h.End(fault.ErrLost) },
	} {
		synctest.Test(t, func(t *testing.T) {
			var removed atomic.Bool
			h, err := lock(t, func(c reservation.Change) error {
				<-time.After(time.Second)
				removed.Store(c.Action == reservation.Remove)
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
			go end(h)
			synctest.Wait()
			if h.(*hold).owner.Close(fault.ErrClosed); !removed.Load() {
				t.Errorf("%s, and Close has left the reservation", name)
			}
		})
	}
}

func TestRemovalOutlastsRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// The refused removal is stored after all.
		answers := []error{nil, fault.ErrNotesFull, fault.ErrNotReserved}
		h, err := lock(t, func(reservation.Change) (err error) {
			err, answers = answers[0], answers[1:]
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		h.(*hold).owner.from.(*store).refusals = 2
		if err := h.Release(); err != nil || len(answers) > 0 {
			t.Errorf("Release returns %v, and %d writes are missing", err, len(answers))
		}
	})
}

func TestCloseWaitsForALockUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var removed atomic.Bool
		a := newAgent(t, func(c reservation.Change) error {
			<-time.After(time.Second)
			removed.Store(c.Action == reservation.Remove)
			return nil
		})
		result := make(chan error)
		go func() { _, err := a.Lock(t.Context(), "x", locker.Request{}, terms); result <- err }()
		synctest.Wait()
		if a.Close(fault.ErrClosed); !removed.Load() {
			t.Error("Close has left the reservation")
		}
		if err := <-result; !errors.Is(err, fault.ErrClosed) {
			t.Errorf("Lock returns %v", err)
		}
	})
}

func TestCallbackMayClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, closing := newAgent(t, func(reservation.Change) error { return nil }), terms
		closing.Check = func(context.Context, locker.Hold) error { a.Close(fault.ErrClosed); return nil }
		if _, err := a.Lock(t.Context(), "x", locker.Request{}, closing); !errors.Is(err, fault.ErrClosed) {
			t.Errorf("Lock returns %v", err)
		}
	})
}

func TestCloseFromAWarningReleases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var removed atomic.Bool
		a := newAgent(t, func(c reservation.Change) error {
			if c.Action == reservation.Renew {
				return fault.ErrNotesFull
			}
			removed.Store(c.Action == reservation.Remove)
			return nil
		})
		closing, atClose := terms, make(chan bool)
		closing.Warn = func(string) {
			a.Close(fault.ErrClosed)
			atClose <- removed.Load()
		}
		if _, err := a.Lock(t.Context(), "x", locker.Request{}, closing); err != nil {
			t.Fatal(err)
		}
		if !<-atClose {
			t.Error("Close has left the reservation")
		}
	})
}

func TestUnreadWarningsDelayNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failing atomic.Bool
		a := newAgent(t, func(reservation.Change) error {
			if failing.Load() {
				return fault.ErrNotesFull
			}
			return nil
		})
		var calls atomic.Int32
		warnings := make(chan string)
		h, err := a.Lock(t.Context(), "x", locker.Request{}, Lease{Length: length, Warn: func(text string) {
			calls.Add(1)
			warnings <- text
		}})
		if err != nil {
			t.Fatal(err)
		}
		for _, outage := range []time.Duration{length / 6, length / 2} {
			failing.Store(true)
			<-time.After(outage)
			failing.Store(false)
			<-time.After(2 * length)
		}
		failing.Store(true)
		if err := h.Release(); err != nil || calls.Load() != 1 {
			t.Errorf("Release returns %v, with %d warnings under way", err, calls.Load())
		}
		for _, want := range []string{"cannot renew", "renewed again", "may stay taken"} {
			if got := <-warnings; !strings.Contains(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}

func TestRemovalEndsWithTheLeaseOrClose(t *testing.T) {
	for closeAt, want := range map[time.Duration]time.Duration{2 * length: length, length / 2: length / 2} {
		synctest.Test(t, func(t *testing.T) {
			start, last := time.Now(), time.Duration(0)
			h, err := lock(t, func(c reservation.Change) error {
				if last = time.Since(start); c.Action == reservation.Remove {
					return fault.ErrNotesFull
				}
				return nil
			})
			if err != nil || h.Release() != nil {
				t.Fatal("no hold, or no release:", err)
			}
			<-time.After(closeAt - time.Since(start))
			if h.(*hold).owner.Close(fault.ErrClosed); last > want || last < want-newRetry().Max {
				t.Errorf("the last attempt was after %s, want %s", last, want)
			}
		})
	}
}

// The disks refuse the reservation, the next attempt times out, and then the reservation turns up.
func TestRefusedBeginIsTakenBackLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answers := []error{fault.ErrNotesFull, context.DeadlineExceeded, nil}
		var a *Agent
		a = newAgent(t, func(reservation.Change) (err error) {
			if err, answers = answers[0], answers[1:]; len(answers) == 1 {
				a.from.(*store).misses = 3
			}
			return err
		})
		_, err := a.Lock(t.Context(), "x", locker.Request{}, terms)
		<-time.After(length)
		if synctest.Wait(); err == nil || len(answers) > 0 {
			t.Errorf("Lock returns %v, and %d writes are missing", err, len(answers))
		}
	})
}
