package lockview

import (
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/text/cronname"
)

// LockState is what a node itself knows of a lock, without asking anybody. Times are told
// as durations up to now: they mean the same on every machine.
type LockState struct {
	Name    string
	Hold    *HoldState  // of the whole lock; nil if nobody here has it
	Sharers []HoldState // all of them, so that each can be steered; the algorithm limits their number
	Waiters []WaiterState
	More    int // callers here that wait and are not listed
	// Stamp is the Lamport time of the first waiter's request; 0 if none is open.
	Stamp    algo.Time
	WaitsFor []algo.PeerName // whose messages the open request needs, and who is down
	// Requested is when the latest request was made. Other peers are not told.
	Requested time.Time
	// LentTo is to whom this peer has lent its vote, for LentFor yet; empty if to
	// nobody. That is a candidate, a holder, or who was the last.
	LentTo  algo.PeerName
	LentFor time.Duration
	// LentToRestarted says that LentTo has restarted since it got the vote.
	LentToRestarted bool
	// Stays has the sharers that have tickets, or whose peers are down or have restarted.
	Stays []Stay
	// LetGo says that this peer has recently let a hold go, which had LetGoLabel.
	LetGo      bool
	LetGoLabel string
	// LetGoDead says that the programs of all such holds are known to be dead, and that no other hold is moving.
	LetGoDead bool
	// Moving has the tokens of the holds that have recently left this peer, and may go on at any peer.
	Moving []uint64
	// Memo is the newest one that this peer knows. LookAll leaves out all but its reservation.
	Memo algo.Memo
	// Nonce is that of the reservation that this voter stores, or 0. Its timer ends in ReservedFor.
	Nonce       uint64
	ReservedFor time.Duration
	// LineStamp is the Stamp of the lock's line.
	LineStamp algo.Time
}

// Reserved sums up the reservations that a voter stores. It is zero at a spare, at a voter whose store
// is blank, and in a cluster without the mark.
type Reserved struct {
	Majority int    // how many voters are a majority
	Count    int    // in a report of all locks
	Cut      string // From this lock on, the report may lack reservations. It is empty if none is missing.
}

// HoldState is what there is to say about a hold.
type HoldState struct {
	About
	Token algo.Token
	For   time.Duration // since it was entered
	Since time.Time     // when it was entered; other peers are not told
	Lease time.Duration // what is left of it, at least 1; 0 without one
	Ended string        // why its caller was told that it has ended; empty if it was not
}

// WaiterState is what there is to say about a caller that waits.
type WaiterState struct {
	About
	For  time.Duration // since it came
	Step bool          // The caller waits to run a step, so it goes before all others.
	// Line is the caller's place among those of its peer that hold or want the lock's line, counted
	// from 1. It is 0 unless the caller waits for the line.
	Line int
}

// Stay sums up the leases of a lock's sharers at one peer.
type Stay struct {
	Peer      algo.PeerName
	For       time.Duration // until the last of them ends
	Restarted bool          // They belong to an earlier incarnation of Peer.
}

// About is the part of a request that views show, and that peers report to each other.
type About struct {
	Share algo.Share // how much of the lock it takes
	Label string
	Host  string // its machine; empty if that is unknown
	Trace string // the span in which it waits or holds, as in a traceparent header
	ID    uint64 // tells the callers of this peer apart; 0 if nobody needs to

	Leads      bool   // it is a leader, or a candidate for the lead
	Supervised bool   // its work is stopped when the hold ends
	Release    string // only of a crontab's runner; see release.Reported
}

// AboutOf returns that part of a request.
func AboutOf(r locker.Request) About {
	about := About{Share: r.Share, Label: r.Label, Host: r.Host, Trace: r.Trace, Leads: r.Leads, Supervised: r.Supervised, ID: r.ID}

	// Other programs send no release, so their silence does not mean that they are old.
	if _, isRunner := cronname.ParseLabel(r.Label); isRunner {
		about.Release = r.Release
	}
	return about
}
