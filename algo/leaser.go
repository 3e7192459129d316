package algo

// Leaser is a Process whose holds have leases, which voters grant. It goes on when peers fail, and
// its locks can be shared, keep memos, and move with their tickets. The runtime offers either all
// of that or none of it. No method changes the state of the process.
type Leaser interface {
	Keeper
	Lender
	Carrier
	Rememberer
	Adopter

	// Abstains returns until when this peer grants nothing. The instant has passed if it votes.
	Abstains() Instant
	// Voteless reports whether another peer has said, on its present link, that it casts no vote.
	Voteless(peer PeerName) bool
	// Stock describes the memos that this peer keeps. It is zero for a peer without a vote.
	Stock() Stock

	// Lent returns the peer to which this voter has lent its vote for a lock, and until when. The
	// name is empty if the vote is free.
	Lent(lock string) (PeerName, Instant)
	// Lends lists the locks for which this voter has lent its vote, in no order.
	Lends() []string
	// Involved lists the peers that may hold or want a lock, as far as this voter knows, in no order.
	Involved(lock string) []PeerName
	// Asks returns the stamp of this peer's open request for a lock, or zero if there is none.
	Asks(lock string) Stamp
}
