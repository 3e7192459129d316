// Package state keeps what must survive a peer's restart, in one bbolt file in the peer's state
// directory. A running peer writes through [State], which implements node.Memory. Other functions,
// such as [Inspect], [Enter] and [Recover], work on the directory of a peer that is stopped.
//
// A peer without a directory stores nothing, and takes its numbers from the wall clock: see [WallClock].
//
// # Terms
//
//   - An incarnation is one run of a peer, from its start to its end. Each has a larger number.
//   - The ceiling is a Lamport time that the peer's clock has not passed. The next incarnation starts
//     its clock there. The ceiling is raised in large steps, so that writes are rare.
//   - The floor is at least as large as every fencing token that the peer has confirmed. The next
//     incarnation confirms only tokens above it.
//   - A promise is what a voter has granted for one lock and must honour until it expires: its vote,
//     and the leases of sharers. It includes stubs, the voter's notes about tickets. A promise has a
//     ceiling of its own, which is a fencing token.
//   - A stop is the record of a clean shutdown, with all promises. An incarnation that finds none
//     knows that the previous one has crashed, and may have promised anything.
//   - The bound is the longest time for which a promise of an earlier incarnation can last. A voter
//     that does not know its promises abstains for that long.
//   - A memo is what a lock remembers: its note, its job's record and its reservation.
//   - A directory is blank while it may lack memos that the peer once had or should have, for example
//     because it is new or was damaged. The peer then fetches the memos from the other voters.
//   - A directory is managed if it stores the cluster's configuration, which then overrides the flags.
//   - An old copy is a directory that was put back from a snapshot, so it has forgotten promises.
//   - A claim is a file that keeps other machines out of the directory: see [ClaimFile].
//   - The main bucket is sealed if the latest transaction has updated its checksums. Releases that
//     know no checksums leave it unsealed.
//
// # Invariants
//
//  1. Each change is one transaction, and is synced before its method returns.
//  2. No incarnation uses the number, a Lamport time or a fencing token of an earlier one. Only
//     [State.Trim] lowers the ceiling and the floor, to what a stopped incarnation has really used.
//  3. A stop is good for one start. [Open] deletes it, so that a later crash cannot pass for a clean
//     shutdown. Its promises count only in the same boot of the machine, whose clock has timed them.
//  4. A memo is never overwritten by an older one.
//  5. Damage is never read as data, and never causes a panic. A damaged memo is dropped, and makes the
//     directory blank. Damaged timers of reservations are ignored. Any other damage is an error.
//  6. A directory belongs to one peer, and is open in one process at a time.
//  7. A directory that is marked as an old copy does not open until [Reenter] or [Recover] has run.
//  8. The directories of all releases still open. If an earlier release would do harm by ignoring a new
//     value, the format makes that release refuse the directory.
//
// # Where to begin
//
// Read [Open] and State.begin in state.go, then stop.go and memos.go. Every write goes through
// file.update in file.go. The files checksum.go, pages.go and damage.go find damage. The file
// membership.go stores the configuration, and offline.go handles a list of voters that was changed
// while the cluster was stopped. Each format version is described in the file that has added it.
package state
