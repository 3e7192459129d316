package line

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// request is a caller of the test, from Enter to Leave.
type request struct {
	key    Key
	caller *Caller
	sent   bool
	group  bool
}

func (r *request) mayGo() bool { return r.caller == nil || r.caller.hasTurn }

// Random callers come, send, give up, are granted, unlock and are dismissed. The invariants are checked
// against the test's own list of callers, and in the end nothing is left.
func TestInvariants(t *testing.T) {
	const steps = 1500
	for seed := range uint64(8) {
		random, locks := rand.New(rand.NewPCG(seed, 0)), 1+int(seed*seed)
		var l Lines
		var all []*request
		holds, waited := []int{Crowd, groupCrowd}[seed%2]-20, false
		l.SetHolds(holds)

		for step := 0; step < steps || len(all) > 0; step++ {
			switch n := random.IntN(1000); {
			case n < 350 && step < steps:
				key := Key{Lock: fmt.Sprint(random.IntN(locks))}
				if n < 20 {
					key = Key{}
				}
				group := n%3 == 0
				r := &request{key: key, caller: l.Enter(key, group), group: group}
				r.sent, waited = r.caller == nil, waited || r.caller != nil
				all = append(all, r)
			case n < 550:
				if i := slices.IndexFunc(all, func(r *request) bool { return r.mayGo() && !r.sent }); i >= 0 {
					all[i].sent = true
					l.Sent(all[i].caller)
				}
			case n < 850 && len(all) > 0:
				i := random.IntN(len(all))
				if all[i].sent && n < 750 {
					holds++
					l.SetHolds(holds)
				}
				l.Leave(all[i].key, all[i].caller)
				all = slices.Delete(all, i, i+1)
			case n < 998:
				holds = max(0, holds-1)
				l.SetHolds(holds)
			default:
				all = dismiss(t, &l, all)
			}
			check(t, all, holds)
		}

		if !waited || l.requests+len(l.underWay)+len(l.byKey)+len(l.byAge) != 0 {
			t.Fatalf("seed %d: a caller has waited: %t; left over: %+v", seed, waited, l)
		}
	}
}

// dismiss calls Dismiss, and returns the requests that go on.
func dismiss(t *testing.T, l *Lines, all []*request) []*request {
	refusal := errors.New("refused")
	l.Dismiss(refusal)
	return slices.DeleteFunc(all, func(r *request) bool {
		if r.mayGo() {
			return false
		}
		<-r.caller.Done
		if r.caller.Err != refusal {
			t.Fatalf("a dismissed caller has the error %v", r.caller.Err)
		}
		l.Leave(r.key, r.caller)
		return true
	})
}

func check(t *testing.T, all []*request, holds int) {
	t.Helper()
	total, underWay := holds, make(map[Key]int)
	for _, r := range all {
		if r.mayGo() {
			total++
			underWay[r.key]++
		}
	}

	unsent := make(map[Key]bool)
	for _, r := range all {
		fitsGroup := r.group && underWay[r.key] < maxGroup && total < groupCrowd
		allowed := r.key == Key{} || underWay[r.key] == 0 || total < Crowd || fitsGroup
		switch {
		case r.mayGo() && unsent[r.key]:
			t.Fatalf("a caller of %v can pass an earlier one", r.key)
		case !r.mayGo() && !unsent[r.key] && allowed:
			t.Fatalf("the first caller of %v waits, with %d holds and requests", r.key, total)
		}
		unsent[r.key] = unsent[r.key] || !r.sent
	}
}

func TestRule(t *testing.T) {
	var l Lines
	busy, other := Key{Lock: "busy"}, Key{Lock: "other"}
	l.SetHolds(12)
	for i := range Crowd - 12 {
		if l.Enter(busy, false) != nil {
			t.Fatalf("caller %d waits", i)
		}
	}

	if l.Enter(busy, false) == nil {
		t.Error("a busy lock gets more than half of the session")
	}
	if l.Enter(other, false) != nil || l.Enter(Key{}, false) != nil || l.Enter(Key{}, false) != nil {
		t.Error("another lock, or a request without a line, has to wait")
	}
	if l.Enter(other, false) == nil {
		t.Error("a crowded client sends a second request for a lock")
	}
}

// Beside a busy lock, readers still go in groups, and a quarter of the session stays free for other locks.
func TestGroups(t *testing.T) {
	var l Lines
	sent := func(lock string) (n int) {
		for l.Enter(Key{Lock: lock}, true) == nil {
			n++
		}
		return n
	}
	got := []int{sent("busy"), sent("a"), sent("b"), sent("c")}
	if want := []int{512, 128, 128, 1}; !slices.Equal(got, want) {
		t.Errorf("the locks get %v requests, want %v", got, want)
	}
}
