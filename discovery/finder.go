package discovery

import "context"

// Finder is a Source for peers that come and go. It finds them, and notices when they
// leave, while the program runs. Package discovery/serf has one.
//
// The safety of locks does not depend on a Finder. It has no say in who
// votes, and news from a Finder may be late, wrong or forged. This can
// cost time, but it never allows a second holder.
type Finder interface {
	// Source returns the peers that are known in advance. There may be none.
	Source

	// Find announces this peer and starts looking for the others. It returns as soon as
	// it is listening, even if no peer is ever found. It calls told for each piece of
	// news, in order and one call at a time, until Leave returns. The function told
	// must not block. An error says what is wrong and how to correct it. After Find has
	// returned, ctx has no effect.
	Find(ctx context.Context, self Self, told func(News)) (Search, error)
}

// Search is a running search of a Finder.
type Search interface {
	// Addr returns the address, HOST:PORT, on which the search listens. Other peers use
	// it to join.
	Addr() string
	// Leave tells the other peers that this one is leaving, and ends the search. It
	// takes a few seconds at most.
	Leave() error
}

// Self is what a peer announces about itself.
type Self struct {
	Name        string
	Addr        string // the address at which the others reach it, HOST:PORT
	Incarnation uint64
	Cluster     string
	Algorithm   string
	Voter       bool     // its vote counts in quorums
	Voters      []string // all voters, as every peer knows them; there is always room for them
	// Warn is called with problems that resolve themselves, in words for people. Each
	// problem is reported once, not at every attempt. Warn does not block.
	Warn func(text string)
}

// NewsKind says what happened to a peer.
type NewsKind uint8

const (
	// Found means that the peer can be reached at News.Addr, as far as is known. It is
	// sent again after Failed, and when the address or the incarnation has changed.
	Found NewsKind = iota + 1
	// Failed means that the peer no longer answers. It may come back.
	Failed
	// Left means that the peer has left in an orderly way.
	Left
	// Forgotten means that the peer has not answered for so long that the other peers
	// have dropped it. The search for it goes on for a while.
	Forgotten
)

// String returns the kind as a word for logs.
func (k NewsKind) String() string {
	switch k {
	case Found:
		return "found"
	case Failed:
		return "failed"
	case Left:
		return "left"
	case Forgotten:
		return "forgotten"
	}
	return "unknown news"
}

// News is what a Finder has learned about another peer. The form of every field has
// been checked, but not whether it is true.
type News struct {
	Kind        NewsKind
	Name        string
	Addr        string // the address to connect to, HOST:PORT; empty if it was never known
	Incarnation uint64
	Voter       bool
	Reason      string // an explanation for people; may be empty
}
