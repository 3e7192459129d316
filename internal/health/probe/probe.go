// Package probe finds the faults of voters that a peer's health lacks: failed stores that nobody announces,
// and voters that keep their links, but do not answer a new call in time. A link outlasts a new firewall
// rule, and a round trip that is too long for relay.
//
// For a view, a peer connects to each member, unless another call keeps such a connection open. That
// takes three round trips, and relay needs round trips below a quarter of the TTL. So a voter that has
// not answered after three quarters of a TTL is blocked, frozen or too slow.
package probe

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/text/age"
	"github.com/conchlock/conch/internal/text/lockname"
	"github.com/conchlock/conch/view"
)

// The bounds of the time that the voters get. A short TTL does not make a busy machine faster, and a
// long one does not make a monitor more patient.
const (
	MinTime = 3 * time.Second
	MaxTime = 8 * time.Second
)

// Watcher is the part of a client that the probe needs.
type Watcher interface {
	Watch(ctx context.Context, lock string, tell func(view.View) error) error
}

// errAnswered ends a watch.
var errAnswered = errors.New("all voters have answered")

// Voters has a peer call the other voters that vote according to its status s. Each one that does not
// answer in time gets a view.ProblemVoterMute in s.Health, and no longer counts in Survives. Voters
// fails if the peer itself does not answer.
func Voters(ctx context.Context, peer Watcher, s *view.Status) error {
	// A view of all locks would time a download, which is slow with many holds on a slow line.
	limit := timeLimit(s)
	mute, err := call(ctx, peer, lockname.Probe, otherVoters(s), limit, func(*view.View) {})
	switch {
	case errors.Is(err, fault.ErrTooMany): // Other watches keep the connections open, so the probe would make none.
		return nil
	case err != nil:
		return err
	}

	for i := range s.Health.Voters {
		voter := &s.Health.Voters[i]
		if last, found := mute[voter.Name]; found {
			discount(&s.Health, voter, "does not answer a new call within "+age.Exact(limit))
			warn(&s.Health, muteProblem(voter.Name, last, limit))
		}
	}
	return nil
}

// timeLimit returns how long the voters may take to answer.
func timeLimit(s *view.Status) time.Duration { return min(max(s.TTL*3/4, MinTime), MaxTime) }

// SilentVoters is Voters for a caller that has just got the view v. It makes no call if all voters have
// answered for that view. Their silence in v proves nothing, because a view waits for only a second.
func SilentVoters(ctx context.Context, peer Watcher, s *view.Status, v *view.View) error {
	isSilent := func(voter string) bool {
		_, silent := silenceOf(voter, v)
		return silent
	}
	if !slices.ContainsFunc(otherVoters(s), isSilent) {
		return nil
	}
	return Voters(ctx, peer, s)
}

// otherVoters lists the voters that vote, apart from the peer that has reported s.
func otherVoters(s *view.Status) (names []string) {
	for _, voter := range s.Health.Voters {
		if voter.Votes && voter.Name != s.Name {
			names = append(names, voter.Name)
		}
	}
	return names
}

// silence describes a call without an answer.
type silence struct {
	caller string // A client with several addresses may get its view from another peer than its status.
	reason string
}

// silenceOf reports whether a view lacks the answer of a voter, and why.
func silenceOf(voter string, v *view.View) (_ silence, silent bool) {
	i := slices.IndexFunc(v.Silent, func(s view.Silent) bool { return s.Peer == voter })
	if i < 0 {
		return silence{}, false
	}
	return silence{caller: v.Peer, reason: v.Silent[i].Reason}, true
}

// call watches a lock until each of the voters has answered once, or the limit has passed. It passes
// each view to read, and returns the voters that have not answered, by name.
func call(ctx context.Context, peer Watcher, lock string, voters []string, limit time.Duration, read func(*view.View)) (map[string]silence, error) {
	if len(voters) == 0 {
		return nil, nil
	}
	errLate := fmt.Errorf("the peer has not said within %s whether the voters answer", age.Exact(limit))
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errLate)
	defer cancel()

	var mute map[string]silence
	err := peer.Watch(ctx, lock, func(v view.View) error {
		read(&v)
		mute = make(map[string]silence)
		for _, voter := range voters {
			if last, silent := silenceOf(voter, &v); silent {
				mute[voter] = last
			}
		}
		voters = slices.Collect(maps.Keys(mute))
		if len(voters) == 0 {
			return errAnswered
		}
		return nil
	})

	timedOut := errors.Is(err, errLate) && len(mute) > 0
	if timedOut || errors.Is(err, errAnswered) {
		return mute, nil
	}
	return nil, err
}

// discount takes a voter out of h.Survives. The majority stays, because the voter's link still works.
func discount(h *view.Health, voter *view.Voter, reason string) {
	if voter.Reason != "" { // Survives leaves the voter out already.
		voter.Reason += ", and " + reason
		return
	}

	voter.Reason = reason
	if h.Survives > 0 {
		h.Survives--
	}
}

// muteProblem returns the warning about a voter. Its subject is the link, because either end may be at fault.
func muteProblem(voter string, last silence, limit time.Duration) view.Problem {
	return view.Problem{
		Kind:    view.ProblemVoterMute,
		Subject: min(last.caller, voter) + " " + max(last.caller, voter),
		Text: fmt.Sprintf("voter %s does not answer a new call from %s within %s: %s. Check the firewall, the MTU, the round trip and the load of both machines",
			voter, last.caller, age.Exact(limit), last.reason),
	}
}

// warn adds a problem to both lists of warnings.
func warn(h *view.Health, p view.Problem) {
	h.Problems, h.Warnings = append(h.Problems, p), append(h.Warnings, p.Text)
}
