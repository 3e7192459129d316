// Package conchkube has client-go and controller-runtime elect their leader with a lock of
// Conch, without the Kubernetes API.
//
// With client-go:
//
//	leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
//		Lock:          conchkube.New(peer, "my-controller", hostname),
//		LeaseDuration: 4 * time.Second, RenewDeadline: 3 * time.Second, RetryPeriod: 500 * time.Millisecond,
//		ReleaseOnCancel: true,
//		Callbacks:       callbacks,
//	})
//
// With controller-runtime, use [github.com/conchlock/conch/adapters/conchkube/conchctrl.WithLeaderElection].
//
// As with a Lease of Kubernetes, LeaseDuration counts in whole seconds, and must exceed the sum of
// RenewDeadline and RetryPeriod. The defaults of client-go work with any TTL of the cluster.
//
// An elector that has lost its lock leads until RenewDeadline has passed. So the next one waits
// for LeaseDuration after it has acquired the lock, and so does the very first one. Only a leader
// that resigns (ReleaseOnCancel) is followed without that wait. The adapter keeps the time to wait
// in the lock's note, which needs the algorithm relay.
//
// These electors ask at intervals whether they may lead, so a hand-over takes up to 2.2 times
// RetryPeriod, and a process that was paused may go on as the leader for RenewDeadline.
// conch.Peer.Lead has neither flaw.
package conchkube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

// Peer is a conch.Peer or a client.Client.
type Peer interface {
	Mutex(name string) *conch.Mutex
	Leader(ctx context.Context, name string) (view.Holder, error)
}

// New returns the lock with the given name for one elector. The identity tells the
// candidates apart, and is the label of the hold. It has at most conch.MaxLabel bytes.
func New(peer Peer, name, identity string) resourcelock.Interface {
	return &lock{peer: peer, name: name, identity: identity}
}

// lock is held from the elector's first successful call until it resigns or falls silent.
//
// Two electors never lead together, however a hold ends:
//
//  1. An elector leads for less than its LeaseDuration after its last successful call.
//  2. A call succeeds only while the hold lasts, and the note has that LeaseDuration.
//  3. The next holder waits for the time in the note before its first call succeeds.
type lock struct {
	peer           Peer
	name, identity string

	mu     sync.Mutex
	hold   *conch.Hold
	until  time.Time // the elector has resigned by then, unless it calls again
	expiry *time.Timer
	record resourcelock.LeaderElectionRecord
}

// Get implements resourcelock.Interface.
func (l *lock) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hold != nil {
		// Asking a peer could block, and client-go calls Get before it stops a leader.
		if err := context.Cause(l.hold.Context()); err != nil {
			return nil, nil, err
		}
		return encode(l.record)
	}
	h, err := l.peer.Leader(ctx, l.name)
	switch {
	case errors.Is(err, conch.ErrNotHeld):
		return nil, nil, apierrors.NewNotFound(schema.GroupResource{Group: "conch", Resource: "locks"}, l.name)
	case errors.Is(err, conch.ErrSilent):
		return encode(resourcelock.LeaderElectionRecord{}) // the elector is to try
	case err != nil:
		return nil, nil, err
	}
	holder := cmp.Or(h.Label, "peer "+h.Peer)
	if holder == l.identity {
		holder += " (another process)"
	}
	r, _, err := encode(resourcelock.LeaderElectionRecord{HolderIdentity: holder, LeaseDurationSeconds: 1, AcquireTime: metav1.NewTime(h.Since), RenewTime: metav1.Now()})
	return r, time.Now().AppendFormat(nil, time.RFC3339Nano), err // it differs each time: the leader is alive
}

func encode(r resourcelock.LeaderElectionRecord) (*resourcelock.LeaderElectionRecord, []byte, error) {
	raw, err := json.Marshal(r)
	return &r, raw, err
}

// Create implements resourcelock.Interface.
func (l *lock) Create(ctx context.Context, r resourcelock.LeaderElectionRecord) error {
	return l.Update(ctx, r)
}

// Update implements resourcelock.Interface. It acquires the lock if it is free. When it
// succeeds, no other elector leads for the time in the record.
func (l *lock) Update(ctx context.Context, r resourcelock.LeaderElectionRecord) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.HolderIdentity != l.identity { // it is empty
		return l.resign(ctx)
	}
	lease := time.Duration(r.LeaseDurationSeconds) * time.Second
	if lease <= 0 {
		return fmt.Errorf("conch lock %q: LeaseDuration must be at least 1s", l.name)
	}
	if l.hold == nil {
		if err := l.acquire(ctx, lease); err != nil {
			return err
		}
	}
	if err := context.Cause(l.hold.Context()); err != nil {
		return fmt.Errorf("conch lock %q: %w", l.name, err)
	}
	l.record, l.until = r, time.Now().Add(lease)
	l.expiry.Reset(lease)
	return nil
}

// waitNote begins the note of the lock. A duration follows.
const waitNote = "the next leader waits "

// acquire takes the lock if it is free, and returns when the last leader has stopped.
func (l *lock) acquire(ctx context.Context, lease time.Duration) error {
	hold, err := l.peer.Mutex(l.name).TryLock(ctx, conch.WithLabel(l.identity), conch.AsLeader())
	if err != nil {
		return err
	}
	if err := hold.Run(ctx, func(ctx context.Context) error { return takeOver(ctx, hold, lease) }); err != nil {
		return errors.Join(err, hold.Unlock())
	}
	l.hold, l.expiry = hold, time.AfterFunc(lease, l.expire)
	context.AfterFunc(hold.Context(), func() { unlockIfClosed(hold) })
	return nil
}

// unlockIfClosed saves the Close of a peer or client from waiting for a hold. The elector may still lead,
// but the note makes its successor wait.
func unlockIfClosed(hold *conch.Hold) {
	if errors.Is(context.Cause(hold.Context()), conch.ErrClosed) {
		_ = hold.Unlock() // It returns that cause.
	}
}

// takeOver waits as long as the note says, and then notes the lease of the new leader.
func takeOver(ctx context.Context, hold *conch.Hold, lease time.Duration) error {
	if hold.Deadline().IsZero() {
		return fmt.Errorf("conch lock %q: the algorithm of the cluster has no leases; use relay", hold.Lock())
	}
	note, err := hold.Note(ctx)
	if err != nil {
		return err
	}
	text, ours := strings.CutPrefix(string(note), waitNote)
	wait, err := time.ParseDuration(text)
	if !ours || err != nil {
		wait = lease // Voters without directories may have forgotten a leader that is still at work.
	}
	select {
	case <-time.After(wait):
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return hold.SetNote(ctx, []byte(waitNote+lease.String()))
}

// resign gives the lock back for an elector that has stopped leading. l.mu is held.
func (l *lock) resign(ctx context.Context) error {
	if l.hold == nil {
		return nil
	}
	return errors.Join(l.hold.SetNote(ctx, []byte(waitNote+"0s")), l.release())
}

// release gives the lock back, and leaves the note as it is. l.mu is held.
func (l *lock) release() error {
	hold := l.hold
	l.hold = nil
	l.expiry.Stop()
	return hold.Unlock()
}

// expire gives the lock back if the elector has not called again. Its process may only have
// been paused, so the next leader has to wait.
func (l *lock) expire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hold != nil && !time.Now().Before(l.until) {
		_ = l.release() // There is no caller to tell.
	}
}

// RecordEvent implements resourcelock.Interface. Conch keeps no events.
func (l *lock) RecordEvent(string) {}

// Identity implements resourcelock.Interface.
func (l *lock) Identity() string { return l.identity }

// Describe implements resourcelock.Interface.
func (l *lock) Describe() string { return "conch lock " + l.name }
