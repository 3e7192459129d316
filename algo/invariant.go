package algo

// Invariant checks a rule that holds over a whole cluster at every moment. The simulator
// calls it after every step. It must neither change nor keep its arguments.
//
// Peers are sorted by name. Messages are sorted by sender and receiver, and those of one
// link are in the order in which they were sent. Requests are left out: they promise nothing,
// and pile up behind a link that is cut.
type Invariant func(peers []Seen, messages []InFlight) error

// Seen is the present incarnation of a peer at one moment.
type Seen struct {
	Process Process
	Now     Instant // by its own clock
}

// InFlight is a message that has been sent and may still arrive.
type InFlight struct {
	From, To        int         // indices in the list of peers
	FromIncarnation Incarnation // the sender may have restarted since
	ToIncarnation   Incarnation // always the present one: a restart ends the links to a peer
	Lock            string
	Message         Message
}
