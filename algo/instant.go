package algo

import "math"

// Instant is a reading of one peer's own clock, in nanoseconds since an arbitrary
// moment. The clock never goes back, and it includes the time that the machine sleeps.
// Instants of different peers cannot be compared, so messages only contain Durations.
type Instant int64

// Duration is the difference between two Instants of one clock, in nanoseconds.
type Duration int64

// Never is later than any reading of a clock.
const Never Instant = math.MaxInt64

// Add returns the instant i+d.
func (i Instant) Add(d Duration) Instant { return i + Instant(d) }

// Sub returns the duration i-j.
func (i Instant) Sub(j Instant) Duration { return Duration(i - j) }

// Setup is the initial configuration of an incarnation of a peer.
type Setup struct {
	Self        PeerName
	Incarnation Incarnation
	Others      []PeerName // sorted; must not be changed

	// The remaining fields are for algorithms with leases. Others ignore them.

	Voters []PeerName // sorted; the peers whose votes count
	// Open means that peers without a vote come and go. Others then lists the voters.
	// Any other peer may appear with a Contact and end with a Leave.
	Open   bool
	TTL    Duration // how long a lease lasts; the same at every peer
	Linger Duration // how long a token is kept while nobody else wants it
	Drift  int64    // bound on the difference of two clocks' rates, in parts per million
	Now    Instant  // when the incarnation begins
	Floor  Token    // no earlier incarnation confirmed a token above this
	// Bound is how long a promise of an earlier incarnation may bind this one, if that
	// is longer than a promise of this one would last, because leases were longer then.
	Bound Duration
	// Crashed means that the last incarnation did not stop in an orderly way. Programs
	// that it served may still be running and believe that they are inside.
	Crashed bool
	// Kept means that the last incarnation stopped in an orderly way, and that only
	// Promises bind this one.
	Kept     bool
	Promises []Promise
	Memos    []LockMemo // on disk
	// Favored reports whether a memo with this text may grow into the headroom of a full store. It
	// depends on nothing else. If it is nil, no memo may.
	Favored func(text string) bool
	// Blank means that the disk is empty, either because the peer is new, or because what
	// it has stored was lost.
	Blank bool
	// Damaged means that the disk has lost some memos, though not the peer's vote. It needs Blank.
	// The incarnation that finds the damage must not be Kept.
	Damaged bool
	// CatchUp means that the disk may be an older copy, so that it lacks memos without being Blank.
	// No peer can rule that out, so the runtime always sets it.
	CatchUp bool
	// Doubts means that former voters may have memos that no present one has. The peer then stays
	// blank, and does not help others to stop being so. It needs Blank, and version 0.
	Doubts bool
	// Configuration is the latest one that this peer has adopted, or nil in version 0. It takes the
	// place of Others, Voters and TTL.
	Configuration *Configuration
	// ID is that of this peer's directory. In version 0 only a Founder casts its vote.
	ID MemberID
}

// Promise is a promise of one incarnation that the next one has to keep.
type Promise struct {
	Lock    string
	Term    Stamp
	Ballot  uint64
	Ceiling Token
	Expiry  Instant // when it ends, by this peer's clock

	// The rest is about holders that share the lock. With these alone, Term is zero.

	Sharers []Sharer // who may be inside
	Denied  []Token  // who is not, as this peer has told an owner
	Asked   Token    // the last number that this owner had used

	Stubs []Stub // of the holds that have tickets
}
