// Package board asks the peers of a cluster what they know about its locks, and merges their answers
// into a [view.View]. It also carries an operator's demand to the peer of a holder. Commands such as
// conch locks, why, leader, ask and unlock, and the web page, all end here.
//
// No algorithm depends on a view. A view may be late or incomplete, and never decides who gets a lock.
//
// # Terms
//
//   - A report is what one peer knows about one lock, or about all locks if the name is empty.
//   - A view is the merged reports of all peers, as one peer has them at one moment.
//   - A watch collects the reports about one name, for as long as somebody looks. All callers for
//     that name share the watch. Those that call [Board.Watch] are its watchers, and share its views, too.
//   - A peer is silent if its link is down, or if it has failed to report. Its last report is kept,
//     because its holder may still be inside.
//   - A guest is a peer without a vote. Guests have no links to most other guests, so a guest asks
//     only those that the voters name in their reports.
//   - A sharer is a holder of a shared lock or of a semaphore. A stay is the time for which a voter
//     lets a sharer remain inside.
//   - A lock is lent if a voter has lent its vote for that lock to a silent peer, which may hold it.
//   - A lock is lapsing if it has no known holder, but another lease keeps callers out until it ends.
//     For example, its peer has restarted, or has let the hold go: it has stopped renewing the hold
//     without releasing it.
//   - A holder is moving while it is between two peers, so that neither lists it. A [Keeper] keeps
//     it in the views of a watch, as silent.
//   - A reservation is in doubt if the reports about all locks cannot tell it from a stale copy. The
//     board settles the doubt with a view of that lock alone.
//   - To steer is to bring a [node.Demand] to a holder: to ask for the lock, or to end the hold.
//   - The [Carrier] is the transport to the other peers. It has nothing to do with the carrier of a
//     hold in relay.
//
// # Invariants
//
//  1. Nothing is sent, and no goroutine runs, while nobody looks.
//  2. Unknown is not reported as free. A view lists the silent peers, and is marked as incomplete if
//     they could hide a holder.
//  3. A silent peer delays the first view by at most a second, and later views not at all. Settling
//     doubts may add another second.
//  4. Of two reports of an exclusive holder, the one with the larger token counts. Of two memos, the
//     newer one counts.
//  5. A demand reaches a hold by its token, so it cannot hit a later hold by mistake.
//  6. Reports and views are paced, so that watching cannot keep a peer from serving its locks. No pause
//     is longer than two seconds.
//  7. A peer that is no longer a member gets no reports, even if its certificate is still valid.
//  8. A watch does not drop a holder that may be moving, and does not keep it beyond its lease.
//  9. A view is made once for all watchers. Each gets its own copy, from which its caller removes what
//     the client may not see.
//
// # Concurrency
//
// The methods of Board are safe for concurrent use. Board.mu guards the list of watches, and watch.mu
// the reports of one watch. Neither is held while the node or another peer is asked. A watch has two
// goroutines, and one more for each peer that it asks. [Board.Close] waits for them.
//
// # Where to begin
//
// Read [Board.Watch] in board.go, then watch.go for how reports arrive, and merge.go for how they
// become a view. The files lapsing.go and reserved.go add leases without a holder, and reservations.
// For a watch, shared.go makes the views, moving.go keeps moving holders in them, and changes.go
// decides which of them are told.
// The peer that is asked runs [FollowFor]. Demands begin at [Board.Steer].
package board
