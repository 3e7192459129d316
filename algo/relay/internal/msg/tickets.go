package msg

import "github.com/conchlock/conch/algo"

// Check asks a voter whether a ticket is valid (rule 43), or tells it that it is void.
type Check struct {
	Ticket algo.Ticket
	Revoke bool // The ticket is void.
	Forced bool // The hold was ended by force. No other Revoke is answered.
	Again  bool // A majority has confirmed the forced end, and is asked once more.
}

// Kind implements algo.Message.
func (Check) Kind() string { return "check" }

// AppendFields implements algo.Message. The key is a secret, and is left out.
func (m Check) AppendFields(dst []algo.Field) []algo.Field {
	return number(number(dst, "number", uint64(m.Ticket.Number)), "move", m.Ticket.Move)
}

// Checked answers a CHECK. It also refuses a RENEW or STAY because of its ticket.
type Checked struct {
	Ticket  algo.Ticket // as it was shown
	Verdict algo.Verdict
	Highest algo.Token // the highest number that a carrier may use on the voter's word
	Again   bool       // as in the CHECK
}

// Kind implements algo.Message.
func (Checked) Kind() string { return "checked" }

// AppendFields implements algo.Message.
func (m Checked) AppendFields(dst []algo.Field) []algo.Field {
	return append(Check{Ticket: m.Ticket}.AppendFields(dst), algo.Field{Key: "ticket", Value: m.Verdict.String()})
}

// MoveOf returns the move of a ticket, or 0 if there is none.
func MoveOf(t *algo.Ticket) uint64 {
	if t == nil {
		return 0
	}
	return t.Move
}

// Stride is how much of each block a carrier may use. A move skips that many numbers. If it skipped
// a block, quick moves would outrun the wall clock (see [Block]).
const Stride = 1 << 8

// Usable returns the highest number that a carrier may use under a ceiling (rule 44).
func Usable(ceiling algo.Token) algo.Token { return max(ceiling+Stride, Block) - Block }

// Refuses reports whether a voter's verdict forbids a carrier to go on.
func Refuses(v algo.Verdict) bool { return v == algo.Superseded || v == algo.Void || v == algo.Revoked }
