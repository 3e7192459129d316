package session

import (
	"fmt"
	"testing"
	"time"
)

// twoGroups returns an answer in which the even leases last for 3 s, and the odd ones for 4 s.
func twoGroups() *Report {
	answer := new(Report)
	for i := range minListing + 1 {
		answer.Leases = append(answer.Leases, Lease{Holding: Holding{Lock: fmt.Sprint(i), Token: 7}, Asked: 9, Length: time.Duration(3+i%2) * time.Second})
	}
	return answer
}

// A renewal stands only for the very list that the program has.
func TestListing(t *testing.T) {
	for name, change := range map[string]func(a *Report, known *uint64){
		"nothing":         nil,
		"a hold is gone":  func(a *Report, _ *uint64) { a.Leases = a.Leases[1:] },
		"another token":   func(a *Report, _ *uint64) { a.Leases[3].Token++ },
		"a holder asked":  func(a *Report, _ *uint64) { a.Leases[3].AskedBy = "ops" },
		"another request": func(a *Report, _ *uint64) { a.Leases[3].Asked-- },
		"no listing":      func(_ *Report, known *uint64) { *known = 0 },
	} {
		s, first, second := new(Session), twoGroups(), twoGroups()
		s.abridge(first, 0)
		known := first.Listing
		if change != nil {
			change(second, &known)
		}
		s.abridge(second, known)
		if short := change == nil; (second.Renewal != nil) != short || (len(second.Leases) == 0) != short || (second.Listing == known) != short {
			t.Errorf("%s: the answer is %v", name, second)
		}
	}
}

// No hold is told of a longer lease than it has, and one that lags holds the others back only once.
func TestListingWithLaggard(t *testing.T) {
	s, first := new(Session), twoGroups()
	s.abridge(first, 0)
	lagging := func() *Report {
		answer := twoGroups()
		answer.Leases[2].Length = time.Second
		s.abridge(answer, first.Listing)
		return answer
	}
	if lengths := lagging().Renewal.Lengths; len(lengths) != 2 || lengths[first.Leases[2].Group] != time.Second {
		t.Errorf("the lengths are %v", lengths)
	}
	if answer := lagging(); answer.Renewal != nil {
		t.Errorf("the next answer is %v", answer)
	}
}

// Holds that were renewed singly at first end up in few groups.
func TestListingMergesGroups(t *testing.T) {
	s, first, second := new(Session), twoGroups(), twoGroups()
	for i := range first.Leases {
		first.Leases[i].Length = time.Duration(i)
	}
	s.abridge(first, 0)
	if s.abridge(second, first.Listing); s.listing.count != 2 {
		t.Errorf("there are %d groups", s.listing.count)
	}
}
