package membership

import (
	"strconv"

	"github.com/conchlock/conch/algo"
)

// Message is a message between two Machines.
type Message interface {
	algo.Message
	membership()
}

// Report says where a peer stands. It is the first message on a link, and follows each change.
type Report struct {
	Configuration algo.Configuration // zero in version 0
	ID            algo.MemberID
	Managed       bool
	Settled       bool // It is ready for the next change.
	Undecided     bool // It has accepted a successor, and does not know whether that was chosen.
}

// Prepare begins a ballot for a version.
type Prepare struct {
	Version uint64
	Ballot  algo.Stamp
}

// Promise answers a Prepare: the voter takes part in no lower ballot.
type Promise struct {
	Version  uint64
	Ballot   algo.Stamp
	Highest  algo.Token          // It has lent no higher number.
	Accepted algo.Stamp          // the ballot in which it has accepted Value
	Value    *algo.Configuration // nil if it has accepted none
}

// Accept asks a voter to accept Value in a ballot.
type Accept struct {
	Ballot algo.Stamp
	Value  algo.Configuration
}

// Accepted answers an Accept.
type Accepted struct {
	Version uint64
	Ballot  algo.Stamp
}

// Reject answers a Prepare or an Accept with the higher Ballot that the voter has promised.
type Reject struct {
	Version uint64
	Ballot  algo.Stamp
}

func (Report) membership()   {}
func (Prepare) membership()  {}
func (Promise) membership()  {}
func (Accept) membership()   {}
func (Accepted) membership() {}
func (Reject) membership()   {}

// Kind implements algo.Message.
func (Report) Kind() string { return "report" }

// Kind implements algo.Message.
func (Prepare) Kind() string { return "prepare" }

// Kind implements algo.Message.
func (Promise) Kind() string { return "promise" }

// Kind implements algo.Message.
func (Accept) Kind() string { return "accept" }

// Kind implements algo.Message.
func (Accepted) Kind() string { return "accepted" }

// Kind implements algo.Message.
func (Reject) Kind() string { return "reject" }

// AppendFields implements algo.Message.
func (m Report) AppendFields(dst []algo.Field) []algo.Field {
	return append(dst, number("version", m.Configuration.Version), algo.Field{Key: "settled", Value: strconv.FormatBool(m.Settled)})
}

// AppendFields implements algo.Message.
func (m Prepare) AppendFields(dst []algo.Field) []algo.Field {
	return appendBallot(dst, m.Version, m.Ballot)
}

// AppendFields implements algo.Message.
func (m Promise) AppendFields(dst []algo.Field) []algo.Field {
	dst = append(appendBallot(dst, m.Version, m.Ballot), number("highest", uint64(m.Highest)))
	if m.Value != nil {
		dst = append(dst, algo.Field{Key: "accepted", Value: m.Accepted.String()})
	}
	return dst
}

// AppendFields implements algo.Message.
func (m Accept) AppendFields(dst []algo.Field) []algo.Field {
	return append(appendBallot(dst, m.Value.Version, m.Ballot), algo.Field{Key: "voters", Value: algo.JoinNames(m.Value.Voters())})
}

// AppendFields implements algo.Message.
func (m Accepted) AppendFields(dst []algo.Field) []algo.Field {
	return appendBallot(dst, m.Version, m.Ballot)
}

// AppendFields implements algo.Message.
func (m Reject) AppendFields(dst []algo.Field) []algo.Field {
	return appendBallot(dst, m.Version, m.Ballot)
}

func appendBallot(dst []algo.Field, version uint64, ballot algo.Stamp) []algo.Field {
	return append(dst, number("version", version), algo.Field{Key: "ballot", Value: ballot.String()})
}

func number(key string, n uint64) algo.Field {
	return algo.Field{Key: key, Value: strconv.FormatUint(n, 10)}
}
