// Package node is the runtime around the algorithms. It owns a peer's Lamport clock and its
// [algo.Process], gives the process one input at a time, and carries out the outputs: it sends
// messages, writes to disk, and grants locks to the callers at this peer. The process decides who
// may hold a lock. The node decides only the order of its own callers.
//
// # Parts
//
// What a peer does besides running locks is in the packages below this one. Each owns its state, and
// is called under the node's mutex, as package part explains. A part uses only those that come
// before it in this list:
//
//	agreement   Node.Agreement   the configuration in force, and the agreement on the next one
//	contacts    Node.Peers       the other peers and their links
//	memostore   Node.Memos       the memos on this voter's disk
//	lockview    Node.Views       what this peer reports about locks
//
// # Terms
//
//   - A caller is whoever asks this peer for a lock: the program that embeds the peer, or a client's
//     session. Comments say "program" for the code that relies on a hold.
//   - A step gives the process one input, and carries out its outputs. A turn is the time for which
//     Node.mu is held, and may have several steps.
//   - A waiter is a caller in a lock's local queue. The open request is the one that the process
//     knows of. It belongs to the first waiter, and sharers right behind that waiter may join it.
//   - A hold is inside from its grant until it is released, lost or let go. Its context may end earlier.
//   - The margin is how long before the end of its lease a hold's context ends, so that the caller
//     has time to stop.
//   - A hold is carried if it has a ticket, with which its program may resume it at another peer.
//   - To let a carried hold go is to stop renewing it, without freeing its lock.
//   - A hold is hidden while package gate checks whether its lock is reserved. A visit is a hold that
//     stays hidden, and only reads or writes a reservation.
//   - A memo is what a lock remembers: its note, its job's record and its reservation. A voter is
//     blank while it may lack memos.
//   - The ceiling is a Lamport time on disk that the clock has not passed. The floor is a number on
//     disk that is at least every fencing token that this peer has confirmed. Package state stores both.
//   - An incarnation is one run of a peer.
//   - To steer a hold is to ask its holder for the lock, or to end the hold by force.
//   - Parting is the part of [Node.Close] in which the process has stopped, but still gets the messages
//     that are on their way, so that it can pass a lock on. Callers are no longer served then.
//   - Labels such as L6 name the rules in docs/internals/reservations.md.
//
// # Invariants
//
//  1. The process sees one input at a time, and at most one open request for each lock.
//  2. The Lamport clock never passes the ceiling, and a higher floor is synced before any later output
//     of the same step is carried out. If either write fails, the node stops as if it had crashed.
//  3. An event is recorded before its message is handed to a link.
//  4. An expired hold is never seen as held. Timers stand still while a machine sleeps, so each turn
//     that depends on a hold first reads the clock of leases, in Node.endExpired.
//  5. A hold's context ends in time even while a step hangs, because package lease has its own timer.
//  6. A caller that gets an error is not inside. A grant that races with a cancellation is given back.
//  7. Only [Hold.Release] frees the lock of a carried hold. At any other end, the node lets it go.
//  8. A clean stop saves the process's promises only after parting, which lasts for at most
//     maxParting. A node that has failed saves none, so its next start is as after a crash.
//
// # Concurrency
//
// A peer is one sequential process, as in Lamport's paper. Node.mu guards the clock, the process, the
// queues, the parts and the record of events. Whoever brings an input takes the step itself: a caller,
// the reader of a link, or the timer's goroutine. A step is short. It only queues messages and memos,
// and waits for the disk only to raise the ceiling or the floor, or to store a configuration.
// Transport.Add, Transport.Remove and the methods of [contacts.Links] wait for calls of the [Handler],
// so never call them during a turn. The lock order is in docs/internals/architecture.md.
//
// # Where to begin
//
// Follow one lock from [Node.Acquire] in locks.go through Node.step and Node.carryOut in step.go to
// [Hold.Release] in hold.go. Messages arrive in handler.go, and lease.go ends holds by time. Each of
// these topics then adds to that path:
//
//	shared locks and tries       shares.go, tries.go
//	holds that move              carried.go, resume.go
//	the memo of a hold           memo.go, holdof.go
//	reservations                 visit.go, gate.go
//	the calls of the parts       parts.go
//	the history of holds         history.go
//	a clean stop                 close.go
//	what views and status show   shown.go, status.go
package node
