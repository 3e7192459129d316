package service

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/conchlock/conch"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// twoGroups returns an answer in which the even leases last for 3 s, and the odd ones for 4 s.
func twoGroups() *conchv1.KeepAliveResponse {
	answer := new(conchv1.KeepAliveResponse)
	for i := range minListing + 1 {
		answer.Leases = append(answer.Leases, &conchv1.Lease{Lock: fmt.Sprint(i), Token: 7, AskedNs: 9, Length: durationpb.New(time.Duration(3+i%2) * time.Second)})
	}
	return answer
}

// A renewal stands only for the very list that the program has.
func TestListing(t *testing.T) {
	for name, change := range map[string]func(a *conchv1.KeepAliveResponse, known *uint64){
		"nothing":         nil,
		"a hold is gone":  func(a *conchv1.KeepAliveResponse, _ *uint64) { a.Leases = a.GetLeases()[1:] },
		"another token":   func(a *conchv1.KeepAliveResponse, _ *uint64) { a.Leases[3].Token++ },
		"a holder asked":  func(a *conchv1.KeepAliveResponse, _ *uint64) { a.Leases[3].AskedBy = "ops" },
		"another request": func(a *conchv1.KeepAliveResponse, _ *uint64) { a.Leases[3].AskedNs-- },
		"no listing":      func(_ *conchv1.KeepAliveResponse, known *uint64) { *known = 0 },
	} {
		s, first, second := new(session), twoGroups(), twoGroups()
		s.abridge(first, 0)
		known := first.GetListing()
		if change != nil {
			change(second, &known)
		}
		s.abridge(second, known)
		if short := change == nil; (second.GetRenewal() != nil) != short || (len(second.GetLeases()) == 0) != short || (second.GetListing() == known) != short {
			t.Errorf("%s: the answer is %v", name, second)
		}
	}
}

// No hold is told of a longer lease than it has, and one that lags holds the others back only once.
func TestListingWithLaggard(t *testing.T) {
	s, first := new(session), twoGroups()
	s.abridge(first, 0)
	lagging := func() *conchv1.KeepAliveResponse {
		answer := twoGroups()
		answer.Leases[2].Length = durationpb.New(time.Second)
		s.abridge(answer, first.GetListing())
		return answer
	}
	if lengths := lagging().GetRenewal().GetLengths(); len(lengths) != 2 || lengths[first.GetLeases()[2].GetGroup()].AsDuration() != time.Second {
		t.Errorf("the lengths are %v", lengths)
	}
	if answer := lagging(); answer.GetRenewal() != nil {
		t.Errorf("the next answer is %v", answer)
	}
}

// Holds that were renewed singly at first end up in few groups.
func TestListingMergesGroups(t *testing.T) {
	s, first, second := new(session), twoGroups(), twoGroups()
	for i, l := range first.GetLeases() {
		l.Length = durationpb.New(time.Duration(i))
	}
	s.abridge(first, 0)
	if s.abridge(second, first.GetListing()); s.listing.count != 2 {
		t.Errorf("there are %d groups", s.listing.count)
	}
}

// A client keeps many holds by renewals alone, and still learns of the end of one.
func TestClientKeepsListing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := join(t)
		s, _ := serveInMemory(t, peer)
		c := dialInMemory(t, s)
		var holds []*conch.Hold
		for i := range 3 * minListing {
			hold, err := c.Mutex(fmt.Sprint(i)).Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			holds = append(holds, hold)
		}
		listings := func(after time.Duration) (sum uint64) {
			<-time.After(after)
			synctest.Wait()
			for _, session := range s.sessions.byID {
				sum += session.listing.number
			}
			return sum
		}
		if before, after := listings(conch.DefaultTTL), listings(10*conch.DefaultTTL); before == 0 || after != before {
			t.Errorf("nothing has changed, and the listing went from %d to %d", before, after)
		}
		if _, err := peer.EndHold(t.Context(), "5", holds[5].Token(), conch.Request{By: "ops", Reason: "test"}); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
		for i, hold := range holds {
			if ended := hold.Context().Err() != nil; ended != (i == 5) {
				t.Errorf("hold %d has ended: %t", i, ended)
			}
		}
	})
}
