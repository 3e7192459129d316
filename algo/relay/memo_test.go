package relay_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/lab/sim"
)

// single is the only peer of its cluster. What it stores is on disk at once.
type single struct {
	*alone
	answer algo.Output // the last Written, Refused or Shown
}

func newSingle(memos ...algo.LockMemo) *single {
	s := &single{alone: &alone{now: algo.Instant(100 * ttl)}}
	s.process = relay.New(algo.Setup{Self: "a", Incarnation: 1, Voters: []algo.PeerName{"a"}, TTL: ttl, Linger: ttl / 4, Now: s.now, Kept: true, Memos: memos})
	return s
}

func (s *single) step(in algo.Input) {
	s.clock++
	in.Time, in.Now = s.clock, s.now
	for _, o := range s.process.Step(in, nil) {
		switch o.Kind {
		case algo.Written, algo.Refused, algo.Shown:
			s.answer = o
		case algo.Store:
			s.step(algo.Input{Kind: algo.Stored, Lock: o.Lock, Memo: o.Memo})
		}
	}
}

func (s *single) write(t *testing.T, lock, text string, want algo.OutputKind) {
	t.Helper()
	s.step(algo.Input{Kind: algo.Acquire, Lock: lock})
	s.answer = algo.Output{}
	s.step(algo.Input{Kind: algo.Write, Lock: lock, Memo: &algo.Memo{Text: text}})
	if s.answer.Kind != want {
		t.Fatalf("lock %s: the answer is %d, want %d", lock, s.answer.Kind, want)
	}
}

func (s *single) sees(t *testing.T, lock, want string) {
	t.Helper()
	s.step(algo.Input{Kind: algo.Read, Lock: lock})
	if o := s.answer; o.Kind != algo.Shown || o.Memo.Text != want {
		t.Errorf("lock %s: it sees %v", lock, o)
	}
}

// A full voter refuses another memo, and takes one in place of one that is as long. The lock
// then remembers what it did before.
func TestFullOfMemos(t *testing.T) {
	long := strings.Repeat("m", algo.MaxMemo)
	var memos []algo.LockMemo
	for i := range 64<<20/(algo.MaxMemo+len("lock0000")+100) - 1 {
		memos = append(memos, algo.LockMemo{Lock: "lock" + strconv.Itoa(i), Memo: algo.Memo{Number: 1, Text: long}})
	}
	s := newSingle(memos...)
	s.write(t, "other", "short", algo.Written)
	s.write(t, "another", long, algo.Written) // the rest of the room
	s.write(t, "third", long, algo.Refused)
	s.sees(t, "third", "")
	s.step(algo.Input{Kind: algo.Write, Lock: "other", Memo: &algo.Memo{Text: long}})
	s.sees(t, "other", "short")
	s.write(t, "lock7", "", algo.Written)
	s.sees(t, "lock7", "")
	s.step(algo.Input{Kind: algo.Write, Lock: "third", Memo: &algo.Memo{Text: long}})
	s.sees(t, "third", long)
}

// A lock without a memo has nothing to say about it, whatever other locks remember.
func TestPlainLockSaysNothing(t *testing.T) {
	a := newAlone("a", "b", "c")
	asked := a.step(algo.Input{Kind: algo.Acquire, Lock: "lock"})[0].(relay.Request)
	a.receive("b", relay.Vote{Term: asked.Stamp, Ballot: 1, Offer: 1, Ceiling: 1 << 16, Lease: relay.Lease{Asked: asked.Now, Length: ttl}})
	if sent := a.step(algo.Input{Kind: algo.Read, Lock: "lock"}); len(sent) > 0 {
		t.Errorf("to look for a memo where there is none, it sends %v", sent)
	}
	a.pass(ttl * 2 / 3)
	for _, m := range a.step(algo.Input{Kind: algo.Tick}) {
		if r, ok := m.(relay.Renew); ok && r.Memo != nil {
			t.Errorf("it sends %v", m)
		}
	}
}

// To write a memo takes one round trip and the time of a disk: each of the others gets a
// RENEW, renews the lease, and answers again when it has the memo on disk. To read it then
// takes nothing.
func TestPaperMemo(t *testing.T) {
	for _, n := range []int{2, 3, 5, 9} {
		t.Run("relay/"+strconv.Itoa(n), func(t *testing.T) {
			net, err := sim.NewNetwork(sim.Config{New: relay.New, Peers: sim.Names(n), TTL: ttl, Linger: ttl / 4, Memos: true})
			if err != nil {
				t.Fatal(err)
			}
			if err := net.MakeContact(); err != nil {
				t.Fatal(err)
			}
			sent, told := 0, ""
			do := func(s sim.Step) {
				e, err := net.Do(s)
				if err != nil {
					t.Fatal(err)
				}
				for _, o := range e.Outputs {
					switch o.Kind {
					case algo.Send:
						sent++
					case algo.Written:
						told += "written "
					case algo.Shown:
						told += "shown "
					}
				}
			}
			// all takes the steps of one kind that are possible now, and not those that follow.
			all := func(op sim.Op) {
				for _, s := range net.Enabled(nil) {
					if s.Op == op {
						do(s)
					}
				}
			}
			do(sim.Step{Op: sim.Request})
			for range 3 {
				all(sim.Deliver)
			}
			sent = 0
			do(sim.Step{Op: sim.Write})
			all(sim.Deliver)
			all(sim.Sync)
			if told != "" {
				t.Errorf("the memo is confirmed before an answer came: %s", told)
			}
			all(sim.Deliver)
			all(sim.Deliver) // on each link, the answer about the lease came first
			do(sim.Step{Op: sim.Read})
			if told != "written shown " || sent != 3*(n-1) {
				t.Errorf("after a round trip it was %safter %d messages, want %d", told, sent, 3*(n-1))
			}
		})
	}
}

// An owner that has not confirmed a memo leaves that to the next one.
func TestKeepsAMemoUnconfirmed(t *testing.T) {
	a, memo := newAlone("a", "b", "c"), relay.Recall{Kind: relay.Newest, Memo: algo.Memo{Number: 5, Text: "x"}}
	a.step(algo.Input{Kind: algo.Acquire, Lock: "lock"})
	a.receive("b", relay.Token{Term: first(1, "b"), Number: 10, Ceiling: 1 << 20, Lease: relay.Lease{Asked: a.now, Length: ttl}, Memo: &memo})
	a.receive("c", relay.Request{Stamp: first(9, "c")})

	for _, m := range a.step(algo.Input{Kind: algo.Release, Lock: "lock"}) {
		if token, ok := m.(relay.Token); ok {
			if token.Memo == nil || *token.Memo != memo {
				t.Errorf("the token has the memo %+v, want %+v", token.Memo, memo)
			}
			return
		}
	}
	t.Error("the token was not passed on")
}
