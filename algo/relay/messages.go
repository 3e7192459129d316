package relay

import "github.com/conchlock/conch/algo/relay/internal/msg"

// The messages of relay. Package internal/msg describes them.
type (
	Request    = msg.Request
	Cancel     = msg.Cancel
	Vote       = msg.Vote
	Inquire    = msg.Inquire
	Yield      = msg.Yield
	Renew      = msg.Renew
	Renewed    = msg.Renewed
	Release    = msg.Release
	Token      = msg.Token
	Newborn    = msg.Newborn
	Admit      = msg.Admit
	Stay       = msg.Stay
	Stayed     = msg.Stayed
	Wait       = msg.Wait
	Left       = msg.Left
	Stays      = msg.Stays
	Check      = msg.Check
	Checked    = msg.Checked
	Fetch      = msg.Fetch
	Memos      = msg.Memos
	Drop       = msg.Drop
	Probe      = msg.Probe
	Try        = msg.Try
	Taken      = msg.Taken
	Farewell   = msg.Farewell
	Next       = msg.Next
	Behind     = msg.Behind
	Took       = msg.Took
	Call       = msg.Call
	RenewAll   = msg.RenewAll
	RenewedAll = msg.RenewedAll
	Adopted    = msg.Adopted
)

// The parts of messages.
type (
	Term        = msg.Term
	Lease       = msg.Lease
	Life        = msg.Life
	Served      = msg.Served
	Sharer      = msg.Sharer
	Recall      = msg.Recall
	RecallKind  = msg.RecallKind
	Member      = msg.Member
	Routine     = msg.Routine
	Fingerprint = msg.Fingerprint
)

// The kinds of a Recall.
const (
	Unknown   = msg.Unknown
	Newest    = msg.Newest
	Confirmed = msg.Confirmed
	Kept      = msg.Kept
	Full      = msg.Full
	Found     = msg.Found
)
