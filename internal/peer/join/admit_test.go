package join

import (
	"slices"
	"testing"

	"github.com/conchlock/conch/algo"
)

func TestMarkOvertakesAnOldJoiner(t *testing.T) {
	var m Member
	var c algo.Configuration
	old, current := &applicant{result: make(chan reply, 1)}, &applicant{reserves: true}
	m.joiners.waiting = []*applicant{old, current}
	if batch := m.refuseOld(m.joiners.all(), c); len(batch) != 2 {
		t.Fatalf("without the mark, %d applicants are left", len(batch))
	}
	c.Marked = true
	batch := m.refuseOld(m.joiners.all(), c)
	if !slices.Equal(batch, []*applicant{current}) || !slices.Equal(m.joiners.all(), batch) || len(old.result) == 0 || (<-old.result).Refusal == nil {
		t.Errorf("the old applicant is not refused, and %d are left", len(batch))
	}
}
