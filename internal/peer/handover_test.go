package peer_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// preparation sets up a cluster with the voters abc and the spares d and e, while a is down. So only
// b and c store what it writes. It returns a check, which is later given each peer that runs.
type preparation func(f *fleet) (check func(at string))

// handOverMoment is a moment in the hand-over of b: some time after b has adopted these members.
type handOverMoment struct {
	name, members string
	later         time.Duration
	blank         bool // d has no records.
}

// interruptHandOvers kills b, or all machines, at each moment of its hand-over. All machines but one
// then start again, and must grant locks and pass the check of the preparation.
func interruptHandOvers(t *testing.T, prepare preparation) {
	for _, at := range []handOverMoment{
		{"before the first step", "abcDE", 0, true},
		{"during the first step", "abcDE", ttl/4 + 7*frameTime/2, true},
		{"before the new voter knows", "abcdE", 0, true},
		{"before the copy", "abcdE", 3 * frameTime / 2, true},
		{"after the copy", "abcdE", ttl / 2, false},
		{"at the second step", "AbcdE", 0, false},
		{"after the second step", "AbcdE", ttl / 2, false},
	} {
		for _, c := range []struct{ killed, lost string }{{"b", "b"}, {"bcde", "a"}, {"bcde", "b"}, {"bcde", "c"}, {"bcde", "d"}} {
			t.Run(fmt.Sprintf("%s,killed=%s,lost=%s", at.name, c.killed, c.lost), func(t *testing.T) {
				if at.name != "before the copy" || c.killed != "b" {
					longtest.Skip(t)
				}
				t.Parallel()
				invited(t, quick(), "bcde", func(f *fleet) {
					f.stop("a")
					pass(2 * ttl)
					check := prepare(f)
					pass(2 * ttl)
					f.killHandOver(at, c.killed)
					for name := range strings.SplitSeq(strings.ReplaceAll("a"+c.killed, c.lost, ""), "") {
						f.start(name)
					}
					pass(8 * ttl)
					for name := range strings.SplitSeq(strings.ReplaceAll("abcde", c.lost, ""), "") {
						if !f.enter(f.peers[name]) {
							f.t.Fatalf("%s, with the members %s, gets no lock: %v", name, f.members(name), f.peers[name].Ready())
						}
						check(name)
					}
				})
			})
		}
	}
}

// frameTime is how long a frame takes during a hand-over, so that a kill can come between two frames.
const frameTime = ttl / 100

// killHandOver begins to stop b, and kills some peers at a moment of its hand-over.
func (f *fleet) killHandOver(at handOverMoment, killed string) {
	f.Delay(frameTime, frameTime)
	var stops sync.WaitGroup
	defer stops.Wait()
	stops.Go(func() { f.stop("b") })
	for began := time.Now(); f.members("b") != at.members; pass(frameTime / 4) {
		if time.Since(began) > 5*ttl {
			f.t.Fatalf("the members are %s, and never were %s", f.members("b"), at.members)
		}
	}
	pass(at.later)
	if d := f.peers["d"].Status(); (!d.Voter || d.Store.Blank) != at.blank || f.peers["b"].Err() != nil {
		f.t.Fatalf("the moment was missed: d has the store %+v, and b the error %v", d.Store, f.peers["b"].Err())
	}
	for name := range strings.SplitSeq(killed, "") {
		f.Crash(f.peers[name])
	}
}

func TestInterruptedHandOver(t *testing.T) {
	interruptHandOvers(t, func(f *fleet) func(string) {
		if err := f.peers["b"].SetNote(f.t.Context(), "import", 0, []byte("row 4711"), byOperator); err != nil {
			f.t.Fatal(err)
		}
		return func(at string) {
			hold := must(f.peers[at].Mutex("import").Lock(f.t.Context()))
			defer hold.Unlock()
			if note := must(hold.Note(f.t.Context())); string(note) != "row 4711" {
				f.t.Errorf("%s reads the note %q", at, note)
			}
		}
	})
}

// Neither a nor, at first, the new voter has the reservation, and a has not even heard of the mark.
func TestInterruptedHandOverWithAReservation(t *testing.T) {
	interruptHandOvers(t, func(f *fleet) func(string) {
		if err := f.peers["b"].Mutex("deploy").Reservation("build").Acquire(f.t.Context(), time.Hour); err != nil {
			f.t.Fatal(err)
		}
		return func(at string) {
			ctx, cancel := context.WithTimeout(f.t.Context(), 5*ttl)
			defer cancel()
			deploy := f.peers[at].Mutex("deploy")
			if _, err := deploy.TryLock(ctx); !errors.Is(err, conch.ErrTaken) {
				f.t.Fatalf("a plain caller at %s gets %v, want ErrTaken", at, err)
			}
			if err := deploy.Reservation("build").Renew(ctx, time.Hour); err != nil {
				f.t.Errorf("the owner cannot renew at %s: %v", at, err)
			}
		}
	})
}

// The manual recommends this order for switching off all machines.
func TestSparesStopFirst(t *testing.T) {
	invited(t, quick(), "bcde", func(f *fleet) {
		for name := range strings.SplitSeq("deabc", "") {
			if took := f.timeStop(name); took > ttl || f.members(name) != "abcDE" {
				f.t.Errorf("%s has stopped after %s, with the members %s", name, took, f.members(name))
			}
		}
	})
}

// A voter begins to stop before the other has announced that a spare is gone.
func TestShutdownRightAfterASpare(t *testing.T) {
	invited(t, quick(), "bcde", func(f *fleet) {
		check := f.holdAt("cd")
		f.stop("a")
		pass(ttl / 100)
		f.stop("e")
		f.stop("b")
		f.works("cd", "AbcdE")
		check()
	})
}
