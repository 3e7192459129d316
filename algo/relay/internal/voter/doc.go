// Package voter is the role that lends terms. Whoever has the votes of a majority has the lock, so
// relay is safe if voters keep their promises and holders rely on no more than was promised. This
// package has the first half, and knows nothing of package holder.
//
// A [Voter] is that role for one lock. All locks of a peer share a [Lender], which keeps numbers
// from going back, and a [Store] of memos. A peer without a vote has all three, and they grant
// nothing.
//
// # Terms
//
//   - A vote is a promise to support one term, and no other, until the vote expires.
//   - A ballot numbers the votes of a peer, so that a late YIELD cannot end a later vote.
//   - A claim is a renewal that has to wait until the vote for another term has ended.
//   - The base of a lock is the highest number that may have been used. Offers begin above it.
//   - The floor is a number on disk that is at least every ceiling that the peer has confirmed.
//   - A voter abstains after a crash: it grants nothing until its forgotten promises have expired.
//   - The ledger lists the sharers that the voter lets stay.
//   - A sharer is out when nobody has to wait for it any more. A voter calls a sharer out when it
//     tells an owner that the sharer has no time left here, and promises to give it no more.
//   - A vote is sealed from its VOTE until the first RENEW of its term. The candidate relies on the
//     list of sharers in that VOTE, so the voter shuts out sharers that the list lacks: it gives
//     them no time, unless they have entered in that same term.
//   - A stub is the voter's record of a ticket: its latest move, and whether it is void.
//   - A ticket is void when its hold was unlocked or ended by force. Nobody can renew or resume it.
//     It is revoked, too, if the end was forced. The program may then still be inside.
//   - The store has doubts if former voters may have memos that no present voter has.
//   - The line is the peer with the token, followed by the waiting requests in the order of stamps.
//   - A voter is blank while its disk may lack memos that it once had, or should have.
//
// # Invariants
//
// A voter supports at most one term at a time. Before its expiry, a vote ends only if nobody can
// rely on it any more: by the YIELD of its ballot, unless it was renewed; by the CANCEL of a request
// that has not won; or by the RELEASE of its term.
//
// No ceiling is confirmed before the floor covers it, and the base rises to the ceiling of a vote
// that expires. So a later term gets higher numbers, even after a restart.
//
// Every VOTE names the sharers in the ledger. A sharer that the voter has left out, or has called
// out, gets no more time while the candidate or owner may rely on that answer.
//
// A voter says that it has a memo only when that is on disk. The memo of a lock is only replaced
// by one with a higher number, and only an empty one is erased.
//
// The rules are numbered as in docs/internals/relay.md, and V1 and so on as in voters.md.
package voter
