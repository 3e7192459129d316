package view_test

import (
	"slices"
	"testing"

	"github.com/conchlock/conch/view"
)

// The texts of a row describe one fault at different times. No two rows describe the same fault.
func TestWarningsOfEarlierReleasesKeepTheirIdentity(t *testing.T) {
	var seen []string
	for _, row := range []struct {
		store string // the voter, if the warning is about a store
		texts []string
	}{
		{"", []string{"the clocks differ, so jobs may run at the wrong time: compared with a, b is 2m ahead", "the clocks differ, so jobs may run at the wrong time: compared with a, b is 3m ahead"}},
		{"", []string{"4 pairs of members cannot reach each other in all", "5 pairs of members cannot reach each other in all"}},
		{"", []string{"there is no spare to take the vote of web1: bring it back"}},
		{"", []string{"there is no spare to take the vote of web2: bring it back"}},
		{"web1", []string{"notes and job records take 81% of its store", "notes and job records take 100% of its store"}},
		{"web2", []string{"notes and job records take 81% of its store"}},
		{"web2", []string{"it cannot store notes and job records: the disk has not answered for 10s", "it cannot store notes and job records: input/output error"}},
	} {
		s, v := view.Status{Health: view.Health{Ready: true}}, new(view.View)
		for _, text := range row.texts {
			if row.store == "" {
				s.Health.Warnings = append(s.Health.Warnings, text)
			} else {
				v.Warnings = append(v.Warnings, view.Warning{Peer: row.store, Text: text})
			}
		}
		var ids []string
		for _, p := range s.Problems(v) {
			ids = append(ids, p.ID())
		}
		if ids = slices.Compact(ids); len(ids) != 1 || slices.Contains(seen, ids[0]) {
			t.Errorf("%q have the identities %q, and other faults have %q", row.texts, ids, seen)
		}
		seen = append(seen, ids...)
	}
}
