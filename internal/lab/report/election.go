package report

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/lab/report/primer"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/internal/trace"
)

// votersMax keeps the table of an election short.
const votersMax = 15

// election is the votes with which a peer has entered.
type election struct {
	run   *run
	entry *entry
	votes []vote          // those that arrived before the entry, in that order
	lines map[string]bool // the places of the request, its messages, the votes and the entry
}

// vote is a vote that another peer has sent.
type vote struct {
	from           algo.PeerName
	sent, received history.Pos
}

// firstElection returns the election to show: that of the peer that crashed or of its successor,
// or else the first one of the run without a crash. It returns nil if none of them can be shown.
func (a *assignment) firstElection() *election {
	if r := a.crashed; r != nil {
		token := r.firstBroken().Token
		for _, x := range r.lock.entries {
			if x.token != token && x != r.lock.after(token) {
				continue
			}
			if e := a.election(r, x); e != nil {
				return e
			}
		}
	}
	if r := a.calm; r.lock != nil && len(r.lock.entries) > 0 {
		return a.election(r, r.lock.entries[0])
	}
	return nil
}

// election returns the election that led to an entry. It returns nil if there was none, or if
// the logs do not show plainly which votes made the majority.
func (a *assignment) election(r *run, x *entry) *election {
	algorithm := a.Algorithms(r.algorithm())
	if algorithm == nil || algorithm.Primer.Voting == nil || !x.known() || len(r.peers) > votersMax {
		return nil
	}
	m, err := r.merger()
	if err != nil {
		r.err = cmp.Or(r.err, err)
		return nil
	}
	e := &election{run: r, entry: x, lines: map[string]bool{x.askedPos.String(): true, x.pos.String(): true}}
	if !e.read(m, algorithm.Primer.Voting) || len(e.votes) == 0 || len(e.votes) != e.majority() && !e.ownVote() {
		return nil
	}
	return e
}

// read collects the votes. It returns false if a vote was given back or repeated, or if not all
// peers are known to be voters.
func (e *election) read(m *history.Merger, kinds *primer.Voting) bool {
	x, seq := e.entry, 0
	voters, sent := map[algo.PeerName]bool{}, map[trace.MessageID]history.Pos{}
	for event := range m.Events() {
		seq++
		if event.Kind != trace.Send && event.Kind != trace.Receive {
			continue
		}
		msg := event.Message
		if slices.Contains(kinds.ByVoters, msg.Kind) {
			voters[msg.From] = true
		}
		isVote := msg.Kind == kinds.Vote && msg.To == x.peer
		if seq < x.asked || seq > x.entered || event.Lock != e.run.lock.name || !isVote && msg.From != x.peer {
			continue
		}
		e.lines[event.Pos.String()] = true
		switch {
		case msg.Kind == kinds.Yield:
			return false
		case !isVote:
		case event.Kind == trace.Send:
			sent[msg.ID] = event.Pos
		case sent[msg.ID].Line == 0 || slices.ContainsFunc(e.votes, func(v vote) bool { return v.from == msg.From }):
			return false
		default:
			e.votes = append(e.votes, vote{msg.From, sent[msg.ID], event.Pos})
		}
	}
	return len(voters) == len(e.run.peers)
}

func (e *election) majority() int { return len(e.run.peers)/2 + 1 }

// ownVote reports whether the peer needed its own vote, which is in no log.
func (e *election) ownVote() bool { return len(e.votes) == e.majority()-1 }

// result says who was elected by whom.
func (e *election) result() string {
	var names []string
	for _, v := range e.votes {
		names = append(names, string(v.from))
	}
	own := ", without its own vote"
	if e.ownVote() {
		names, own = append(names, "itself"), ""
	}
	return fmt.Sprintf("%s was elected by %s, which are %d of the %d voters%s", e.entry.peer, words.Some(names, votersMax), e.majority(), len(e.run.peers), own)
}

// tally shows an election with every vote of its majority.
func (a *assignment) tally(e *election) {
	r, x := e.run, e.entry
	a.paragraph(bold("The election. "), fmt.Sprintf("Run %d has %d voters, so a majority is %d. Peer %s asked at ", r.number, len(r.peers), e.majority(), x.peer),
		r.line(x.askedPos, false), " with stamp ", x.stamp, ", and entered at ", r.line(x.pos, false), " with these votes. It did not wait for the others.")
	t := document.Table{Head: cells("votes", "voter", "sends its vote at", string(x.peer)+" receives it at")}
	count := func() string { return fmt.Sprintf("%d of %d", len(t.Rows)+1, len(r.peers)) }
	if e.ownVote() {
		t.Rows = append(t.Rows, cells(count(), string(x.peer), "(its own vote needs no message)", ""))
	}
	for _, v := range e.votes {
		t.Rows = append(t.Rows, cells(count(), string(v.from), r.line(v.sent, false), r.line(v.received, false)))
	}
	last := t.Rows[len(t.Rows)-1]
	last[0] = say(last[0], bold(": a majority"))
	a.add(t)
}
