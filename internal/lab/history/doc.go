// Package history reads the traces of a run, puts the events of all peers into causal order, and
// rebuilds the holds from them. No peer needs it: a peer only writes its trace, with package trace.
//
// A [Reader] gives the events of one peer, a [Merger] those of all peers in one order, and [Holds]
// adds what each event does to holds. A [Tail] reads traces that are still growing.
//
// # Terms
//
//   - A run is everything that the peers of a cluster did over some time.
//   - A trace is one peer's record of a run, with one event on each line.
//   - A segment is one file of a trace. A trace with a size limit has several.
//   - A gap is a place in a trace where events are known to be missing.
//   - A problem is a sign that a trace is incomplete or was changed.
//   - The past of an event is everything that happened before it, in Lamport's sense: the earlier
//     events of its peer, and the past of each message that the peer has received.
//   - A hold is the possession of a lock under one fencing token. If it has a ticket, it can move
//     from peer to peer.
//   - A stay is the part of a hold that is at one peer and has one share. A move or a downgrade
//     begins another stay of the same hold.
//
// # Invariants
//
//  1. A Reader accepts only what a peer can have written. Anything else, even an unknown field,
//     is a problem and ends the trace. No input causes a panic.
//  2. A Merger gives each event after its whole past, and gives equal traces the same order.
//  3. What is missing is never taken for what did not happen: a past that lacks events is Blind.
//  4. Holds ends each stay at most once, at the peer where it began.
//  5. A Merger keeps only the messages in flight, and Holds only the stays that last and the holds
//     that can move. So a trace need not fit into memory.
//
// Holds describes a run and does not judge it. Package check keeps its own account of holds, so
// that a mistake here cannot change a verdict.
package history
