// Package partition spreads a fixed number of partitions over the running replicas of a service. Use it if
// one leader cannot do all the work. Each replica makes the same call of [Run], and needs no name.
//
// # Guarantees
//
// A partition has at most one owner. Its function has returned before the next owner begins, unless the
// owner has lost a hold. A process that was paused learns of that too late, so pass the hold's token to the
// resource; see package [github.com/conchlock/conch/fence].
//
// Once the replicas have settled, their shares differ by at most one. A replica that comes takes only its
// own share from the others. When a replica goes, only its partitions move. If it stops in good order, each
// moves as soon as its function has returned. If it crashes, they move within 1.5 TTLs. A clean restart of a peer
// moves nothing, unless the peer is embedded in a replica. If there are more replicas than partitions, the others
// stand by.
//
// A new replica gets its share after 1.5 to 2 TTLs, unless all replicas are that new. By then, the holds
// of the process that it replaces have ended. So a replica in a crash loop harms at most one share at a time.
//
// # Changing the number of partitions
//
// Replicas with different numbers of partitions never work at the same time. In a rolling deployment, the
// new replicas wait as long as an old one holds its locks, and the remaining old ones do all the work
// meanwhile. So a replica must count as ready without a partition. After an outage in which all old replicas
// have lost their holds, the new number can win, and the old replicas then wait.
//
// The tokens of different partitions cannot be compared. If the change moves an item to another partition,
// a fence for each partition does not protect that item from an old replica that was paused.
//
// # Locks
//
// For the name "orders", the package uses these locks, and the program must not use them otherwise:
//
//   - "orders/0", "orders/1" and so on are held by the owners of the partitions.
//   - "orders/members" is shared by all replicas, until their functions have returned.
//   - "orders/active" is shared by the replicas that take partitions. A replica leaves it when it begins to stop.
//   - "orders/plan" is held by the replica that assigns the partitions. Its note lists the owners.
//
// A replica needs the rights to take and to see all these locks. The right "take" for "orders/*" gives both.
//
// A replica asks only for the locks that the plan gives it. So an outdated plan can delay a partition, but
// never gives it two owners. While the voters have no room for notes, the plan cannot change.
package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
)

// With these limits, the largest plan fits into a note.
const (
	// MaxPartitions is the largest number of partitions. Each takes one of the 1,024 places in the session
	// of its owner's client, so more than 1,000 partitions need at least two replicas.
	MaxPartitions = 1024
	// MaxReplicas is the largest number of replicas that run with one name.
	MaxReplicas = 128
)

// maxName leaves room for the longest suffix in the name of a lock.
const maxName = algo.MaxLockName - len(membersSuffix)

// reportTime is enough for a peer to tell the watches of a change, which it does up to 20 times a second.
const reportTime = 200 * time.Millisecond

// ErrTooManyReplicas is returned by Run if MaxReplicas others are running.
var ErrTooManyReplicas = errors.New("too many replicas")

// Func does the work of one partition, whose number is from 0 to n-1. It runs until ctx ends, and should then
// return soon. The hold is that of the partition's lock, and the function must not unlock it. It has the
// fencing token, and its note can tell the next owner how far the work has got.
type Func func(ctx context.Context, partition int, hold *conch.Hold) error

// Option is an option of Run.
type Option func(*replica)

// WithErrorHandler has f called with each error after which Run goes on, such as that of a partition's
// function, a lost hold or a peer out of reach. Several goroutines may call f at the same time. By default,
// these errors go to slog.Default.
func WithErrorHandler(f func(err error)) Option {
	return func(r *replica) { r.handle = f }
}

// Run makes the caller a replica of the service with the given name, which has n partitions. It calls work for
// each partition that this replica gets, in a goroutine of its own. The context of work ends when the
// partition moves, when a hold is lost, or when Run is about to return. The name follows the rules for the
// name of a lock, but has at most 192 bytes.
//
// If work returns before its context ends, even with nil, it has failed. Run reports that (see
// [WithErrorHandler]), and calls work again after a pause that grows from 1 to 10 seconds. The partition
// stays with this replica. To give all partitions away, end ctx. An error while work stops is reported too,
// unless it is that of the context, and so is a call that takes more than 10 seconds to stop. Run does not
// recover from a panic of work, so the program crashes.
//
// Run returns nil after ctx has ended. It outlasts outages, and returns only the errors that waiting cannot
// cure: a wrong argument, [ErrTooManyReplicas], [conch.ErrClosed], a lack of rights, or a cluster without
// shared locks. In every case, it first waits for all calls of work. So to stop a replica, end ctx and wait
// for Run before you close the client or peer.
func Run(ctx context.Context, locks conch.Locks, name string, n int, work Func, options ...Option) error {
	// Names that differ only in their spelling must lead to the same locks.
	name, err := algo.LockName(name)
	r := &replica{locks: locks, name: name, n: n, work: work}
	if err := cmp.Or(err, r.check()); err != nil {
		return r.wrap(err)
	}

	for _, set := range options {
		set(r)
	}
	if r.handle == nil {
		r.handle = func(err error) { slog.Warn(err.Error()) }
	}

	running, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	r.abort = abort
	r.retry(running, r.join)

	if ctx.Err() == nil {
		return r.wrap(context.Cause(running))
	}

	// The caller may close an embedded peer next. If that peer has not told the leader's watch of the release
	// by then, this replica keeps its share until its lease would have ended.
	time.Sleep(reportTime)
	return nil
}

// check returns what is wrong with the arguments of Run, or nil.
func (r *replica) check() error {
	switch {
	case r.locks == nil || r.work == nil:
		return errors.New("the locks and the function must not be nil")
	case r.n < 1 || r.n > MaxPartitions:
		return fmt.Errorf("their number is %d: use 1 to %d", r.n, MaxPartitions)
	case strings.TrimSpace(r.name) == "" || len(r.name) > maxName:
		return fmt.Errorf("the name must have 1 to %d bytes, not counting white space at its ends", maxName)
	}
	return nil
}
