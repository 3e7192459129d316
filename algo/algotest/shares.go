package algotest

import (
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/sim"
)

// shares plays and explores locks that several hold at a time.
func (s Suite) shares(t *testing.T) {
	seeds := [...]uint64{Quick: 20, Brief: 2000, Usual: 3000, Deep: 300_000}[s.Effort]
	t.Run("random", func(t *testing.T) {
		for seed := range seeds {
			s.play(t, "shares", sim.Random{Seed: seed, Shares: true, Open: seed%4 == 3})
		}
	})
	t.Run("unknown sharer", s.unknownSharer)
	t.Run("admit", s.admissions)
	t.Run("admit and move", s.timedAdmissions)
	t.Run("timed", func(t *testing.T) {
		for seed := range [...]uint64{Quick: 1, Brief: 60, Usual: 300, Deep: 30_000}[s.Effort] {
			if _, f := s.timedShares(seed).Run(); f != nil {
				t.Fatalf("shares, timed seed %d: %v\n\n%s", seed, f, f.Scenario())
			}
		}
	})
	t.Run("explore", func(t *testing.T) {
		explore(t, "shares", s.shareExplorers())
	})
}

// unknownSharer plays random runs from a state that chance alone hardly ever reaches: the reader d has a
// ticket, the voter b has not heard of it yet, and the writer e asks for the lock.
func (s Suite) unknownSharer(t *testing.T) {
	const prefix = "request d 1/2\ndeliver d a\ndeliver d c\ndeliver a d\ndeliver c d\nprogram 1 issue d\nrequest e\ndeliver e b"
	cluster := s.timedConfig(5, 4)
	cluster.Voters, cluster.Parts = cluster.Peers[:3], 2

	for seed := range [...]uint64{Quick: 5, Brief: 600, Usual: 2000, Deep: 20_000}[s.Effort] {
		s.play(t, "unknown sharer", sim.Random{Seed: seed, Shares: true, Cluster: &cluster, Prefix: prefix})
	}
}

// admissions plays and explores locks with room for many, whose waiting sharers enter together. It
// fails if none does.
func (s Suite) admissions(t *testing.T) {
	var admitted int
	for seed := range [...]uint64{Quick: 10, Brief: 600, Usual: 1000, Deep: 100_000}[s.Effort] {
		s.play(t, "admit", sim.Random{Seed: seed, Shares: true, Roomy: true, Tries: seed%3 == 2, Open: seed%4 == 3, Admitted: &admitted})
	}
	if t.Logf("%d sharers were admitted", admitted); admitted == 0 {
		t.Error("no random run has admitted a sharer")
	}
	// In each of these, a leaves while b and c wait for a share.
	const waiting = "request a\nrun\nrequest b 1/3\nrequest c 1/3\nrun\n"
	for _, x := range []struct {
		peers  int
		prefix string
		sim.Explorer
	}{
		{3, "release a", sim.Explorer{Requests: 1, Askers: 1, Cancels: 1, Passes: 2}},
		{3, "release a", sim.Explorer{Restarts: 1, Losses: 1, Passes: 2}},
		{3, "release a\nrequest a", sim.Explorer{Replaces: 1, Passes: 3}},
		{4, "release a\nrequest d", sim.Explorer{Passes: 2}},
	} {
		e := x.Explorer
		e.Config = s.timedConfig(x.peers, 4)
		e.Prefix, e.Met, e.Parts, e.Voters, e.Admitted = waiting+x.prefix, true, 3, e.Peers[:3], new(0)
		e.MaxStates = [...]int{Quick: 20, Brief: 8_000, Usual: 60_000, Deep: 3_000_000}[s.Effort]
		if explore(t, "admit", []sim.Explorer{e}); *e.Admitted == 0 {
			t.Errorf("%v: no sharer was admitted", e)
		}
	}
}

// timedAdmissions admits sharers in runs with tickets, and with changes of the voters.
func (s Suite) timedAdmissions(t *testing.T) {
	for what, draw := range map[string]func(sim.Timed) sim.Timed{"moves": sim.Timed.Moving, "voters": sim.Timed.Reconfiguring, "combined": sim.Timed.Combined} {
		var admitted int
		s.playTimed(t, "admit, "+what, func(r sim.Timed) sim.Timed {
			r = draw(r)
			r.Shares, r.Roomy, r.Admitted = true, true, &admitted
			r.Peers, r.Load.Hot, r.Load.Idle, r.Load.Period = max(r.Peers, 4), 50, 0, 0 // so that several wait at a time
			return r
		}, [...]uint64{Quick: 5, Brief: 40, Usual: 100, Deep: 30_000}[s.Effort])
		if t.Logf("%s: %d sharers were admitted", what, admitted); admitted == 0 {
			t.Errorf("%s: no run has admitted a sharer", what)
		}
	}
}

// tries plays runs in which callers ask whether locks are taken, shared ones too.
func (s Suite) tries(t *testing.T) {
	for seed := range [...]uint64{Quick: 20, Brief: 400, Usual: 600, Deep: 100_000}[s.Effort] {
		s.play(t, "tries", sim.Random{Seed: seed, Tries: true, Shares: seed%3 > 0, Open: seed%4 == 3})
	}
}

// timedShares is a run with all faults, in every third with memos.
func (s Suite) timedShares(seed uint64) sim.Timed {
	r := sim.Timed{
		Algorithm: s.Algorithm, New: s.New, Seed: seed, Peers: 2 + int(seed%5), Leases: true, Shares: true, Memos: seed%3 == 1,
		TTL: s.TTL, Length: 30 * s.TTL, Faults: sim.AllFaults, Invariant: s.Invariant,
	}
	if seed%3 == 0 {
		r.Voters = 1 + int(seed/3)%r.Peers
		r.Open = seed%2 == 0
	}
	return r
}

// shareExplorers lists what is explored of shared locks: what can happen next in clusters in
// which some are inside already. In those of four, three vote.
func (s Suite) shareExplorers() (list []sim.Explorer) {
	callers := sim.Config{Locks: []string{"x", "x+"}} // the second one can join the request of the first
	for _, x := range []struct {
		peers  int
		prefix string
		sim.Explorer
	}{
		{2, "", sim.Explorer{Requests: 1, Passes: 3}},
		{2, "request a 1/2\nrun", sim.Explorer{Requests: 1, Cancels: 1, Passes: 3}},
		{2, "request a 1/2\nrun 5s", sim.Explorer{Requests: 1, Restarts: 1, Passes: 3}},
		{3, "request a 1/2\nrun\nrequest b 1/2\nrun", sim.Explorer{Requests: 1, Restarts: 1, Passes: 2}},
		{3, "request a 1/2\nrun\nrequest b 1/2\nrun\nrequest c\nrun", sim.Explorer{Restarts: 1, Passes: 4}},
		{3, "request a 1/2\nrun 2s", sim.Explorer{Requests: 1, Passes: 3}},
		{3, "request a 1/2\nrun 5s", sim.Explorer{Requests: 1, Passes: 3}},
		{3, "request a 1/2\nrun 9s", sim.Explorer{Requests: 1, Losses: 1, Passes: 2}},
		{3, "request a 1/2\nrun\nrequest b 1/2\nrun 1s\nrestart b\nrun 8s", sim.Explorer{Requests: 1, Passes: 2}},
		{3, "request a 1/2\nrun\nrequest b 1/2\nrun 1s\nrestart b\nrun 13s", sim.Explorer{Requests: 1, Replaces: 1, Passes: 1}},
		{3, "request a 1/2\nrun\nrequest b\nrun", sim.Explorer{Wipes: 1, Passes: 2}},
		{2, "request a x 1/2", sim.Explorer{Config: callers, Requests: 1, Cancels: 1, Passes: 1}},
		{4, "request d 1/2\nrun\nrequest c\nrun 5s", sim.Explorer{Passes: 3}},
		{4, "request d 1/2\nrun\nrequest c\nrun 5s\nrestart d", sim.Explorer{Passes: 3}},
	} {
		for _, tick := range []algo.Duration{4, 13} {
			e := x.Explorer
			e.Config = s.timedConfig(x.peers, tick)
			e.Prefix, e.Met, e.Parts, e.Locks = x.prefix, true, 2, x.Locks
			if x.peers == 4 {
				e.Voters = e.Peers[:3]
			}
			e.MaxStates = [...]int{Quick: 20, Brief: 8_000, Usual: 60_000, Deep: 3_000_000}[s.Effort]
			list = append(list, e)
		}
	}
	return list
}
