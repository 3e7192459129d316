// Package session keeps track of what the clients of one peer hold and wait for. It decides how
// long a client may rely on a hold, and when the hold of a silent or dead client is released.
// Package service decodes the clients' calls and passes them here as plain values.
//
// # Terms
//
//   - A session is what the peer knows about one client. It ends one session TTL after the
//     client's last call. The peers' TTL is another setting: it limits every lease.
//   - A request is a session's claim to one lock. It waits, is granted, and stays in the session
//     until its hold ends. The client chooses its ID.
//   - A call is one [Session.Acquire] that waits for a request. A client that loses its connection
//     repeats the call, so a request can have several calls, or none.
//   - A hold is a granted request.
//   - A lease is the time for which the client has been told that it may rely on a hold.
//   - A ticket lets the client resume a hold in another session, usually at another peer.
//   - To release a hold is to free its lock at once.
//   - To let a hold go is to stop renewing it. Its lock stays taken until the voters' lease runs
//     out, so the client can still resume it.
//   - A punctual client promises to call at regular times, and to send a growing reading of its
//     clock with each call. Its silence and its late calls can therefore be recognized.
//   - The gate is the queue in which new requests wait while the peer is busy, so that they do not
//     delay the renewal of existing holds.
//   - The peer is full while keep-alives take nearly half of its time. It refuses new requests then.
//
// # Invariants
//
//  1. A lease never lasts longer than the hold at the peer, the session, or the peers' TTL.
//     Session.lease is the only place that gives one.
//  2. A hold is released only if its client has asked for that, is certainly dead, was never told
//     of the hold, or has no lease left.
//  3. A hold with a ticket may have a lease from another peer. It is released only in the first
//     two of these cases, and otherwise let go.
//  4. A session whose time is over never comes back to life, however late its timer fires.
//  5. A late or repeated call neither takes a lock for a client that no longer wants it, nor
//     undoes a later change. This relies on the clock readings and sequence numbers in calls.
//  6. Every call is answered exactly once.
//  7. Load delays or refuses only new requests. It never holds up a keep-alive, a release, a
//     repeated call, a hold that is resumed, or a visit under a reservation.
//
// # Concurrency
//
// All exported methods are safe for concurrent use. One mutex, Table.mu, guards the table, its
// sessions and their requests. It is not held while a lock is requested or released, or while a
// call is answered. A request that the peer can grant at once starts no goroutine.
package session
