package agreement

import (
	"fmt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
)

// Step gives the machine an input, and then the messages that it sends to itself. The Lamport clock
// has moved for the input, and the process is not in a step.
func (s *State) Step(first membership.Input) {
	inputs := []membership.Input{first}
	for len(inputs) > 0 && s.node.Err() == nil {
		in := inputs[0]
		inputs = inputs[1:]

		in.Now = s.node.Now()
		in.Settled = s.cfg.Managed && in.Now >= s.settles()
		if _, asked := in.Message.(membership.Prepare); asked {
			in.Highest = s.env.Leaser.Highest()
		}

		for _, m := range s.carryOut(s.machine.Step(in)) {
			inputs = append(inputs, membership.Input{Kind: membership.Receive, From: s.env.Setup.Self, Message: m})
		}
	}
}

// carryOut carries out the machine's outputs, and returns the messages to this peer. It stops at a
// record that cannot be kept.
func (s *State) carryOut(out []membership.Output) (own []membership.Message) {
	for _, o := range out {
		switch {
		case o.Kind == membership.Keep:
			kept := s.keep(o.Record)
			if !kept {
				return own
			}
		case o.Kind == membership.Adopt:
			s.adopt(o.Configuration)
		case o.Kind == membership.Done:
			s.outcome <- o
		case o.To == s.env.Setup.Self:
			own = append(own, o.Message)
		case s.node.Err() == nil:
			s.node.Send(o.To, o.Message)
		}
	}
	return own
}

// Wake returns when the machine needs a Tick.
func (s *State) Wake() algo.Instant {
	switch {
	case !s.cfg.Managed:
		return algo.Never
	case !s.machine.Settled():
		return min(s.machine.Wake(), s.settles())
	default:
		return s.machine.Wake()
	}
}

// settles returns when the process is ready for the next version.
func (s *State) settles() algo.Instant {
	if s.env.Leaser == nil {
		return algo.Never
	}
	return s.env.Leaser.Settles()
}

// keep syncs a record, and reports whether that has worked. A voter that cannot keep an answer
// gives none, and goes on. A peer that cannot keep a new version fails, as it does for the floor.
func (s *State) keep(r membership.Record) bool {
	defer s.node.ReadClock() // The disk takes its time.
	c := r.Configuration
	isNew := c.Version > s.config.Version

	var err error
	if isNew {
		s.keepFormer(c, memberNames(s.config))
		err = s.raiseBound(max(c.TTL, c.Before))
	}
	if err == nil && s.cfg.Managed {
		err = s.cfg.Disk.KeepMembership(r)
	}
	if err == nil {
		return true
	}

	if isNew {
		s.node.Fail(fmt.Errorf("keep version %d of the configuration: %w", c.Version, err))
	} else {
		s.env.Logger.Warn("this voter cannot take part in a change of the configuration", "error", err)
	}
	return false
}

// adopt puts a version in force that is on disk.
func (s *State) adopt(c algo.Configuration) {
	before, now := s.config, s.node.Now()
	s.lapses = max(s.lapses, now.Add(Promised(max(before.TTL, c.Before), s.env.Setup.Drift)))
	s.young = now.Add(2 * c.Before)

	s.config, s.voters = c, c.Voters()
	s.ttl.Store(int64(c.TTL))
	s.cluster.Store(c.Cluster)
	s.marked.Store(c.Marked)

	s.node.Adopt(before, c)
}

// Promised returns for how long a promise binds the next incarnation: a lease, by a clock that is
// as fast as may be.
func Promised(ttl algo.Duration, drift int64) algo.Duration {
	return ttl + algo.Duration(float64(ttl)*2*float64(drift)/1e6) + 1
}

// raiseBound makes the bound on disk cover the leases of a TTL.
func (s *State) raiseBound(ttl algo.Duration) error {
	needed := Promised(ttl, s.env.Setup.Drift)
	if needed <= s.bound {
		return nil
	}
	s.bound = needed
	return s.cfg.Disk.Bind(needed)
}

// ShortenBound lowers the bound once all longer leases are over. From then on, a crash costs only
// the present TTL.
func (s *State) ShortenBound() {
	needed := Promised(s.TTL(), s.env.Setup.Drift)
	if s.bound <= needed {
		return
	}

	now := s.node.Now()
	unsettled := s.config.Version > 0 && now < s.settles()
	if now < s.lapses || unsettled {
		return
	}

	s.bound = needed
	if err := s.cfg.Disk.Bind(needed); err != nil {
		s.env.Logger.Warn("after a crash, this peer will still wait for its earlier, longer TTL", "error", err)
	}
	s.node.ReadClock() // The disk takes its time.
}
