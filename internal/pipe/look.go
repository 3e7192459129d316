package pipe

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"strconv"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/text/release"
	"github.com/conchlock/conch/view"
)

// noteRequest reads the note of a lock, with or without a hold.
type noteRequest struct {
	head
	Of   *uint64 `json:"of"`
	Lock *string `json:"lock"`
}

func (r *noteRequest) begin(s *server, c *call) (_ work, err error) {
	if (r.Of == nil) == (r.Lock == nil) {
		return nil, invalid(`note needs either "of" or "lock"`)
	}

	if r.Lock != nil {
		err = checkName(*r.Lock)
		if err != nil {
			return nil, err
		}
		return func() (answer, error) { return noteAnswer(s.Client.Note(c.ctx, *r.Lock, 0)) }, nil
	}

	c.of, err = s.holdOf(*r.Of)
	if err != nil {
		return nil, err
	}
	return c.of.inTurn(func() (answer, error) { return noteAnswer(c.of.held.Note(c.ctx)) }), nil
}

func noteAnswer(note []byte, err error) (answer, error) { return answer{Note: string(note)}, err }

func checkName(lock string) error {
	_, err := algo.LockName(lock)
	if err != nil {
		return invalid("%v", err)
	}
	return nil
}

// leaderRequest is answered as soon as the leader differs from the one that the program has seen.
type leaderRequest struct {
	head
	Lock string `json:"lock"`
	Seen string `json:"seen"`
}

var errChanged = errors.New("the leader has changed")

func (r *leaderRequest) begin(s *server, c *call) (work, error) {
	err := checkName(r.Lock)
	if err != nil {
		return nil, err
	}

	c.waits = r.Seen != ""
	return func() (a answer, _ error) {
		err := s.Client.WatchLeader(c.ctx, r.Lock, func(leader view.Holder) error {
			a = leaderAnswer(leader)
			if a.Seen == r.Seen {
				return nil
			}
			return errChanged
		})
		if errors.Is(err, errChanged) {
			return a, nil
		}
		return answer{}, err
	}, nil
}

func leaderAnswer(h view.Holder) answer {
	sum := fnv.New64a()
	_, _ = fmt.Fprintf(sum, "%d %t %q", h.Token, h.Silent, h.Note) // A hash takes all bytes.
	return answer{Token: h.Token, Label: h.Label, Host: h.Host, Note: h.Note, Silent: h.Silent, Seen: strconv.FormatUint(sum.Sum64(), 36)}
}

// readyRequest asks whether a peer answers and can grant locks.
type readyRequest struct{ head }

// readyTime is how long a peer may take to say whether it is ready.
const readyTime = 5 * time.Second

func (*readyRequest) begin(s *server, c *call) (work, error) {
	return func() (answer, error) {
		silent := fault.Errorf(client.ErrNoPeer, "no peer at %s has answered within %s", s.Client.Addr(), readyTime)
		ctx, cancel := context.WithTimeoutCause(c.ctx, readyTime, silent)
		defer cancel()

		health, err := s.Client.Health(ctx)
		if err == nil && !health.Ready {
			err = fault.Errorf(errNotReady, "%s", health.Reason)
		}
		return answer{}, err
	}, nil
}

// pingRequest shows that this process runs. It asks no peer.
type pingRequest struct{ head }

func (*pingRequest) begin(*server, *call) (work, error) {
	return func() (answer, error) { return answer{Version: release.Number}, nil }, nil
}
