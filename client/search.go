package client

import (
	"cmp"
	"errors"
	"log/slog"
	"time"

	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/rpc/local"
)

// search records how the search for a peer goes, and says why calls still wait for one. It makes no
// connection: the failover machine decides which address to try, and open.go reports the results here.
//
// A round gives each target its chance. It ends with succeed, or with explainRound and then nextRound.
//
// The client's mutex protects a search, so every caller of its methods holds that mutex.
type search struct {
	targets  []target
	mixed    bool             // The targets have led to peers of different clusters.
	failures map[target]error // those of the present round
	rounds   int              // rounds that have failed
	failure  error            // why the latest round has failed, or nil if a peer was found since

	accepted target    // where a session has connected last
	refusals refusals  // those since a session has last connected or been renewed; see doubt
	firstTry time.Time // when a try first had to wait for the first session

	callers int    // calls that wait for a session
	wanted  change // It announces each new caller.

	waiting func(failure error, lockedOut bool) // See env.Client.Waiting. It is nil from the first session on.
	lockout local.Lockout
	warned  bool // The log has been told of the present outage.
}

// errNoBetter is the result of an attempt whose peer has answered, in case the search goes on.
var errNoBetter = fault.Errorf(ErrNoPeer, "no peer that answers reaches a majority of the voters")

// firstSessionTime allows for a name lookup, a peer that hangs, and the handshakes with a distant one.
const firstSessionTime = 5 * time.Second

// addCaller counts a call that waits for a session, until it calls remove.
func (s *search) addCaller() (remove func()) {
	s.callers++
	s.wanted.announce()
	return func() { s.callers-- }
}

// firstSessionEnd returns until when tries wait for the first session, or false if they do not.
func (s *search) firstSessionEnd() (time.Time, bool) {
	hasConnected, hasFailed := s.accepted != target{}, s.rounds > 0
	if hasConnected || hasFailed {
		return time.Time{}, false
	}

	if s.firstTry.IsZero() {
		s.firstTry = time.Now()
	}
	return s.firstTry.Add(firstSessionTime), true
}

// mayResolve reports whether it is worth listing the targets. Addresses that have led to two clusters
// are compared again only when a caller waits, because that takes a connection to each of them.
func (s *search) mayResolve() bool { return !s.mixed || s.callers > 0 }

// setTargets records the results of directory.targets.
func (s *search) setTargets(targets []target, err error) {
	s.targets, s.mixed = targets, err != nil
	if s.mixed {
		s.failure = err
	}
}

// recordAttempt records the result of an attempt at a target. The error is nil if the peer has answered.
func (s *search) recordAttempt(t target, err error) { s.failures[t] = cmp.Or(err, errNoBetter) }

// hasAnswered reports whether the peer at a target has answered in the present round.
func (s *search) hasAnswered(t target) bool { return errors.Is(s.failures[t], errNoBetter) }

// succeed records that a session has connected at a target, which ends the outage.
func (s *search) succeed(t target) {
	s.accepted, s.refusals = t, refusals{}

	s.failure = nil
	clear(s.failures)

	s.waiting, s.lockout, s.warned = nil, local.Lockout{}, false
}

// explainRound sets s.failure for a round that has failed. It returns the error as the peers gave it,
// which differs from s.failure while a refusal is in doubt.
func (s *search) explainRound() error {
	// Without targets there was no attempt, and setTargets has recorded why.
	if len(s.targets) == 0 {
		return s.failure
	}

	failure := summarize(s.targets, s.failures)
	s.failure = s.doubt(failure)
	return failure
}

// doubt turns a refusal of the credential into ErrNoPeer for a while, if the peer that has accepted it last
// is silent. A peer that is behind refuses just as after a revocation.
// A foreign certificate counts as silence, because a proxy shows its own until it has its routes.
func (s *search) doubt(failure error) error {
	hasConnected := s.accepted != target{}
	ownPeerAnswers := s.hasAnswered(s.accepted) || errors.Is(s.failures[s.accepted], credential.ErrRevoked)
	if !refusesCredential(failure) || !hasConnected || ownPeerAnswers {
		return failure
	}

	final := s.refusals.add()
	if final {
		return failure
	}
	return fault.Errorf(ErrNoPeer, "no peer answers at %s, and %s", s.accepted, failure.Error())
}

// nextRound reports the round that has failed if any call waits, and begins a new one.
func (s *search) nextRound() {
	if s.callers > 0 {
		s.reportRound()
	}

	s.rounds++
	clear(s.failures)
}

// failedSince reports whether a round has failed since s.rounds had the given value, and no peer was found
// after that.
func (s *search) failedSince(rounds int) bool { return s.rounds != rounds && s.failure != nil }

// reportRound says why calls still wait for a peer. A command hears of every failed round, and writes its
// own messages. A program's log hears only of a lockout, which waiting will not cure.
func (s *search) reportRound() {
	lockedOut := s.lockout.Confirms(s.failure)
	switch {
	case s.waiting != nil:
		s.waiting(s.failure, lockedOut)
	case lockedOut:
		s.warn()
	}
}

// warnOnce logs why calls wait for a peer, unless the log has been told of this outage.
func (s *search) warnOnce() {
	if s.failure != nil && !s.warned {
		s.warn()
	}
}

func (s *search) warn() {
	s.warned = true
	go slog.Warn("conch: still waiting for a peer", "error", s.failure) // The log may block.
}
