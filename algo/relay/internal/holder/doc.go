// Package holder is the role that asks for a lock, enters it and keeps it. It relies on what a
// majority of the voters has promised, and on nothing else.
//
// A [Holder] is that role for one lock, and all locks of a peer share a [Common]. The holder has a
// part for each stage of a hold:
//
//	candidate  asks, and collects votes
//	owner      has the token, enters with it, renews its lease and passes it on
//	room       is the owner's list of the sharers that may be inside
//	register   reads and writes the memo, for an owner or a carrier
//	stays      renews this peer's sharers after the token has left
//	carrier    renews the holds that have tickets
//	hearsay    keeps the requests that voters have passed on to a guest
//	tries      tells callers that do not want to wait whether the lock is taken
//
// The holder reaches the voter of its own peer by messages, like any other voter. Besides, it tells
// that voter when it enters and where the token goes, and reads its voter.View.
//
// # Terms
//
//   - The open request is the one request that this peer has waiting for the lock.
//   - A peer is inside from an entry until its release, or until its lease ends.
//   - Support is what one voter has promised to a term: a deadline and a ceiling.
//   - A deadline, a number or a memo is confirmed when a majority of the voters stands for it.
//   - A stay is a hold of this peer that shares the lock.
//   - An owner admits a sharer when it takes a number for a caller at another peer.
//   - A carried hold has a ticket. A move takes it from one carrier to the next.
//   - To let a hold go is to stop renewing it and to tell nobody, since it may go on elsewhere.
//   - A sharer is out when nobody has to wait for it any more. Either its hold is known to have
//     ended, or its lease has run out and a majority of the voters refuses it more time.
//   - A peer vouches for a sharer when it says that this hold of its own has ended.
//   - The doubt of a lock is a number. No sharer of that lock that this peer has let go has a higher
//     one. The peer keeps no list for each lock, so it vouches for no sharer up to the doubt. Only
//     FAREWELL has a list.
//   - A ticket is void when its hold was unlocked or ended by force. A voter's record of a ticket is
//     its stub.
//   - A vote is sealed until its term is first renewed. Meanwhile the voter gives no time to sharers
//     of earlier terms that it does not know.
//   - In a roll call, an owner asks the sharers whether they are still inside.
//   - A member stands for a hold in a bundle, which renews many holds at once.
//
// # Invariants
//
// A term has one token. The winner makes it once, a peer that sends it away no longer has it, and a
// token that is lost is not made again.
//
// Only the owner of the token begins a hold: before a confirmed deadline, and with the next number,
// which is confirmed too. Whoever is inside with the whole lock is alone. A peer that is admitted enters
// with no number for which it has vouched.
//
// The owner knows every sharer that may be inside. It strikes one out only when that has left, or
// when a majority of the voters refuses it more time.
//
// A hold of the whole lock that gets a ticket is the last of its term: the token is destroyed.
//
// A holder reads only a memo that is confirmed, so no later holder reads an older one.
//
// The rules are numbered as in docs/internals/relay.md, and V1 and so on as in voters.md.
package holder
