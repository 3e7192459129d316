package relay_test

import (
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// A program that has downgraded its hold cannot get the whole lock back by a move (rule 42).
func TestIgnoresWholeTicketAfterDowngrade(t *testing.T) {
	t.Parallel()
	whole := algo.Ticket{Term: first(1, "a"), Number: 1, Key: 7, Move: 1}
	shared := whole
	shared.Share, shared.Move = algo.Share{Take: 1, Of: 2}, 0

	c := newAlone("c", "a", "b")
	c.receive("a", relay.Stay{Term: shared.Term, Number: 1, Share: shared.Share, Ticket: &shared})
	sent := c.receive("b", relay.Renew{Term: whole.Term, Number: 1, Ticket: &whole})
	if want := (relay.Checked{Ticket: whole, Verdict: algo.Superseded}); len(sent) != 1 || sent[0] != want {
		t.Errorf("the answer is %+v, want %+v", sent, want)
	}
}
