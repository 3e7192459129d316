package relay

import "github.com/conchlock/conch/algo"

// Sharer is a holder that shares the lock, as a message names it.
type Sharer struct {
	Number      algo.Token
	Peer        algo.PeerName
	Incarnation algo.Incarnation
	Share       algo.Share
	// Left is how long it may be inside from now on, if it has not renewed elsewhere. In
	// RENEWED, 0 says that it is out, and the other fields but Number are not set.
	Left algo.Duration
}

// Stay asks a voter to let a sharer stay for longer.
type Stay struct {
	Term   Term // in which it entered
	Number algo.Token
	Share  algo.Share
	Now    algo.Instant // the sender's clock
	Ticket *algo.Ticket // of a carried hold
}

// Stayed does so; or it says, with a lease of no length, that the stay is over.
type Stayed struct {
	Number algo.Token
	Lease  Lease
}

// Wait asks a sharer to say when it leaves. Its sender has the token, and no room.
type Wait struct {
	Number      algo.Token
	Incarnation algo.Incarnation // whose hold it is
	Share       algo.Share       // what the sender wants
	Roll        algo.Time        // If it is not 0, it names a roll call, and a sharer that is inside says so.
}

// Left says that a sharer is inside no more.
type Left struct{ Number algo.Token }

// Stays says that a sharer is still inside. It answers a roll call, or a WAIT that gives another
// number of parts.
type Stays struct {
	Number algo.Token
	Share  algo.Share
	Roll   algo.Time // as in the WAIT
}

// Legacy implements algo.Extended.
func (m Wait) Legacy() algo.Message {
	m.Roll = 0
	return m
}

// Legacy implements algo.Extended.
func (m Stays) Legacy() algo.Message {
	m.Roll = 0
	return m
}

// Kind implements algo.Message.
func (Stay) Kind() string { return "stay" }

// Kind implements algo.Message.
func (Stayed) Kind() string { return "stayed" }

// Kind implements algo.Message.
func (Wait) Kind() string { return "wait" }

// Kind implements algo.Message.
func (Left) Kind() string { return "left" }

// Kind implements algo.Message.
func (Stays) Kind() string { return "stays" }

// AppendFields implements algo.Message.
func (m Stay) AppendFields(dst []algo.Field) []algo.Field {
	return number(stamp(dst, "term", m.Term), "number", uint64(m.Number))
}

// AppendFields implements algo.Message.
func (m Stayed) AppendFields(dst []algo.Field) []algo.Field {
	return number(dst, "number", uint64(m.Number))
}

// AppendFields implements algo.Message.
func (m Wait) AppendFields(dst []algo.Field) []algo.Field {
	return number(dst, "number", uint64(m.Number))
}

// AppendFields implements algo.Message.
func (m Left) AppendFields(dst []algo.Field) []algo.Field {
	return number(dst, "number", uint64(m.Number))
}

// AppendFields implements algo.Message.
func (m Stays) AppendFields(dst []algo.Field) []algo.Field {
	return number(dst, "number", uint64(m.Number))
}

// sharers writes how many may be inside without the token, if any.
func sharers(dst []algo.Field, list []Sharer) []algo.Field {
	if len(list) == 0 {
		return dst
	}
	return number(dst, "inside", uint64(len(list)))
}

var (
	whyStay    = algo.Reason{Text: "shares the lock, and asks for more time"}
	whyStayed  = algo.Reason{Text: "lets it stay for longer"}
	whyWait    = algo.Reason{Text: "has the token, but there is no room: it wants to know when that holder leaves"}
	whyLeft    = algo.Reason{Text: "is inside no more"}
	whyStays   = algo.Reason{Text: "is inside, and shares the lock in another number of parts"}
	whyPresent = algo.Reason{Text: "is still inside"}
	whyDiffers = algo.Reason{Text: "gives up: others share the lock in another number of parts"}
)
