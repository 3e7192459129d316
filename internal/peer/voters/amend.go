package voters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/rights"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/view"
)

// Amend proposes what edit makes of the configuration of a cluster that pins keys, and returns the
// configuration once that is in force here. If edit changes nothing, nothing is proposed.
//
// Edit is called when the voters are ready for the next version, which takes up to a TTL, and again
// whenever another change comes first. Amend returns its error as it is. Other errors are those of
// Change. Without a majority, Amend fails at once.
func (c *Cluster) Amend(ctx context.Context, by audit.Author, edit func(algo.Configuration) (algo.Configuration, error)) (algo.Configuration, error) {
	return c.AmendAdmitting(ctx, by, func(current algo.Configuration) (algo.Configuration, []Joiner, error) {
		next, err := edit(current)
		return next, nil, err
	})
}

// AmendAdmitting is Amend for an edit that also returns the machines that it has admitted, in that
// order. The audit log names their invitations, which no configuration records.
func (c *Cluster) AmendAdmitting(ctx context.Context, by audit.Author, edit func(algo.Configuration) (algo.Configuration, []Joiner, error)) (algo.Configuration, error) {
	for {
		s, err := c.settle(ctx)
		if err != nil {
			return algo.Configuration{}, err
		}
		base := s.Configuration
		if c.Mover != nil {
			base = c.Mover.Place(base)
		}
		next, admitted, err := edit(base)
		if err != nil || slices.Equal(next.Members, s.Members) && next.Policy.Equal(s.Policy) {
			return s.Configuration, err
		}
		p := &planner{Survey: *s}
		if p.step(view.StepFinish, "", next, amendment(s.Configuration, next, admitted)); p.err != nil {
			return algo.Configuration{}, p.err
		}
		limited, cancel := context.WithTimeoutCause(ctx, s.patience(0), errLate)
		chosen, err := c.propose(limited, s, p.steps[0], by, func(view.Step) {})
		cancel()
		if chosen || err != nil {
			c.awaitSpread(ctx)
			return c.Node.Membership().Configuration, err
		}
	}
}

// settle waits until the voters of a cluster that pins keys are ready for the next version.
func (c *Cluster) settle(ctx context.Context) (s *Survey, err error) {
	s = c.Survey()
	version, limit := s.Version, s.patience(0)
	limited, cancel := context.WithTimeoutCause(ctx, limit, errLate)
	defer cancel()
	var refused error
	err = c.await(limited, func(now *Survey) bool {
		s, refused = now, cmp.Or(now.needsPins(), now.changeable())
		return refused != nil || s.unsettled(Step{}) == ""
	})
	if errors.Is(err, errLate) && s.Version != version { // Another change came first, and takes a TTL of its own.
		return c.settle(ctx)
	}
	if errors.Is(err, errLate) {
		err = refuse("it has waited %s for %s", limit, s.unsettled(Step{}))
	}
	return s, cmp.Or(err, refused)
}

// OutwaitTime returns after how long a version has outwaited the leases of the one before, at the latest.
func (s *Survey) OutwaitTime() time.Duration {
	const slack = 5 * time.Second
	return time.Duration(max(s.TTL, s.Before))*9/8 + slack
}

// Copies reports whether the next version only waits for the voters to copy their records. The version
// in force must be older than OutwaitTime.
func (s *Survey) Copies() bool {
	return s.changeable() == nil && s.stores(s.Configuration) && s.unsettled(Step{}) != ""
}

// DescribeCopy says why a machine has to wait while Copies is true. The copy may need a voter that is missing.
func (s *Survey) DescribeCopy() string {
	text := "the voters must first copy their records to each other, which can take minutes on a slow network"
	if missing := s.missing(s.Configuration); len(missing) > 0 {
		text += fmt.Sprintf("; the copy may also be waiting because %s", s.describe(missing))
	}
	return text
}

// needsPins returns an error unless the cluster pins keys.
func (s *Survey) needsPins() error {
	if s.PinsKeys() {
		return nil
	}
	return fault.Errorf(fault.ErrUnmanaged, "this cluster was not made with conch init, so it has no invitations and no automatic changes: use conch voters to change its members")
}

// amendment says what a version changes about the members and keys. It shows only IDs.
func amendment(from, to algo.Configuration, admitted []Joiner) string {
	var parts []string
	add := func(format string, args ...any) { parts = append(parts, fmt.Sprintf(format, args...)) }
	if to.CA != from.CA {
		add("the CA is replaced")
	}
	for _, m := range to.Members {
		old, known := from.Member(m.Name)
		switch {
		case !known:
			parts = append(parts, joins(m))
		case old.Addr != m.Addr && old.Key == m.Key:
			add("%s moves to %s", m.Name, m.Addr)
		case old.Addr != m.Addr:
			add("%s rejoins at %s with a new key, and without a vote", m.Name, m.Addr)
		case old.Key != m.Key && old.Votes:
			add("%s rejoins with a new key, and loses its vote", m.Name)
		case old.Key != m.Key:
			add("%s rejoins with a new key", m.Name)
		}
		if i := slices.IndexFunc(admitted, func(j Joiner) bool { return j.Key == m.Key }); i >= 0 && old.Key != m.Key && admitted[i].Invitation != old.Key {
			add("%s uses the invitation %s", m.Name, admitted[i].Invitation.ID())
		}
	}
	for _, m := range from.Members {
		if _, stays := to.Member(m.Name); !stays {
			add("%s, which is dead, is removed to make room", m.Name)
		}
	}
	for _, i := range to.Invitations {
		if !from.Pins(algo.InvitationKey, i.Key.ID(), i.Key) {
			add("the invitation %s is created", i.Key.ID())
		}
	}
	for _, i := range from.Invitations {
		if !to.Pins(algo.InvitationKey, i.Key.ID(), i.Key) {
			add("the invitation %s is withdrawn", i.Key.ID())
		}
	}
	for _, client := range to.Clients {
		if !from.Pins(algo.ClientKey, client.Name, client.Key) {
			add("the client %s gets the credential %s (rights: %s)", client.Name, client.Key.ID(), rights.Decode(client.Rights))
		}
	}
	for _, client := range from.Clients {
		if !to.Pins(algo.ClientKey, client.Name, client.Key) {
			add("the credential %s of the client %s is revoked", client.Key.ID(), client.Name)
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "the policy changes")
}
