package probe

import (
	"context"
	"errors"
	"slices"

	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/view"
)

// Members of a cluster from conch init announce the state of their disks and state files, so the health
// of each peer covers those. Other voters report them only in a view of all locks.

// Viewer is the part of a client that Stores needs.
type Viewer interface {
	Watcher
	Look(ctx context.Context, lock string) (view.View, error)
}

// Stores asks the voters that have not announced the state of their stores, and adds their answers to
// s.Health. A voter that does not answer in time stays as it is. Stores fails if the peer does not answer.
func Stores(ctx context.Context, peer Viewer, s *view.Status) error {
	var unannounced []string
	for _, voter := range s.Health.Voters {
		if voter.StateFile == view.StateFileUnknown && voter.State != view.MemberDown {
			unannounced = append(unannounced, voter.Name)
		}
	}

	_, err := call(ctx, peer, "", unannounced, timeLimit(s), func(v *view.View) { AddStores(&s.Health, v) })
	if !errors.Is(err, fault.ErrTooMany) {
		return err
	}

	// Other watches keep the connections open, so a single view has all answers.
	ctx, cancel := context.WithTimeout(ctx, timeLimit(s))
	defer cancel()
	v, err := peer.Look(ctx, "")
	if err != nil {
		return err
	}
	AddStores(&s.Health, &v)
	return nil
}

// AddStores adds to h what a view of all locks says about the stores of the voters. A voter whose disk
// fails no longer counts in h.Survives.
func AddStores(h *view.Health, v *view.View) {
	for i := range h.Voters {
		voter := &h.Voters[i]
		_, silent := silenceOf(voter.Name, v)
		if silent || voter.State == view.MemberDown || voter.StateFile != view.StateFileUnknown {
			continue
		}

		voter.StateFile = view.StateFileKept
		if warns(v, voter.Name, view.ProblemStateDeleted) {
			voter.StateFile = view.StateFileDeleted
		}
		if warns(v, voter.Name, view.ProblemDiskFailing) && !voter.Failing {
			voter.Failing = true
			discount(h, voter, "cannot write to its disk")
		}
	}
}

// warns reports whether a view has a warning of a kind from a voter.
func warns(v *view.View, voter string, kind view.ProblemKind) bool {
	return slices.ContainsFunc(v.Warnings, func(w view.Warning) bool { return w.Peer == voter && w.Kind == kind })
}
