package voters

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/view"
)

// These change a survey in ways that surveyOf has no marks for.
func abstaining(s *Survey) { s.Peers["a"] = Peer{Up: true, Abstains: time.Second} }
func bAbstains(s *Survey)  { s.Peers["b"] = Peer{Up: true, Abstains: time.Second} }
func classic(s *Survey)    { s.Classic = "lamport" }
func changed(s *Survey)    { s.Version = 1 }
func stopped(s *Survey)    { s.Stopped = errors.New("it is closed") }
func removed(s *Survey)    { s.Configuration = without(s.Configuration, "a") }
func refusedByB(s *Survey) { s.Peers["b"] = Peer{Refuses: true} }
func asItIs(*Survey)       {}

func TestHealth(t *testing.T) {
	for _, c := range []struct {
		members  string
		change   func(*Survey)
		votes    bool
		survives int
		want     string // the beginning of the text
	}{
		{"a b c", asItIs, true, 1, "ready: 3 voters, survives 1 failure"},
		{"a b c d e", asItIs, true, 2, "ready: 5 voters, survives 2 failures"},
		{"a b c d", asItIs, true, 1, "ready: 4 voters,"},
		{"a", asItIs, true, 0, "ready: 1 voter, survives no failure"},
		{"a b c- d?", asItIs, true, 0, "ready: 3 voters (2 can vote),"},
		{"a b c*", asItIs, true, 0, "ready: 3 voters (2 can vote),"},
		{"a? b c d e?-", asItIs, false, 1, "ready: 3 voters,"},
		{"gossip a? b c d", asItIs, false, 1, "ready: 3 voters,"},

		{"a* b c", asItIs, false, 0, "not ready: a has no vote: its directory is new: run conch voters replace a a"},
		{"a* b c", changed, false, 0, "not ready: a has no vote: it does not have the directory"},
		{"a b c", abstaining, false, 0, "not ready: a is starting, and can vote in 1s"},
		{"a b c-", abstaining, false, -1, "not ready: a is starting, and can vote in 1s"},
		{"a b c", bAbstains, true, 0, "ready: 3 voters (2 can vote),"},
		{"a b c-", bAbstains, true, -1, "not ready: too few voters can vote yet: b (it is starting, and can vote in 1s"},
		{"a b- c-", asItIs, true, -1, "not ready: 1 of 3 voters are up, and 2 are needed; missing: b (), c ()"},
		{"a b- c*", asItIs, true, -1, "not ready: 1 of 3 voters can vote, and 2 are needed"},
		{"a* b* c*", asItIs, false, -2, "not ready: 0 of 3 voters can vote, and 2 are needed; missing: a (its directory is new), " +
			"b (its directory is new), c (its directory is new). If the cluster has never granted a lock"},
		{"a b c", stopped, false, 1, "not ready: it is closed"},
		{"a b c d", removed, false, 1, "not ready: a is no member"},
		{"a b c", classic, true, 0, "ready: 3 voters,"},
		{"a b c-", classic, true, -1, "not ready: 2 of 3 peers are up, and this algorithm needs all"},
	} {
		s := surveyOf(c.members)
		c.change(&s)
		h := s.Health()
		if !strings.HasPrefix(h.String(), c.want) || h.Votes != c.votes || h.Survives != c.survives || h.Majority != (c.survives >= 0) {
			t.Errorf("%s: got %#v\nwant %q, votes %t, survives %d", c.members, h, c.want, c.votes, c.survives)
		}
		if got := s.View().Survives; got != h.Survives {
			t.Errorf("%s: the list of voters survives %d failures, but the health %d", c.members, got, h.Survives)
		}
	}
}

// A recovery splits a cluster that has a majority. A peer advises it only if it knows that the
// majority is lost, or if it is an intact voter that hears nothing from the others.
func TestAdviceToRecover(t *testing.T) {
	for _, c := range []struct {
		members string
		change  func(*Survey)
		want    bool
	}{
		{"a b- c-", asItIs, true},
		{"a b* c*", changed, true},
		{"a* b* c", changed, true},
		{"a b- c-", refusedByB, false},
		{"a* b- c- d-", asItIs, false},
		{"a* b- c- d-", refusedByB, false},
		{"a* b-", asItIs, false},
		{"a* b- c*", refusedByB, false},
		{"a? b- c- d-", changed, false},
	} {
		s := surveyOf(c.members)
		c.change(&s)
		_, err := Plan(s, Change{TTL: time.Minute})
		if err == nil || strings.Contains(err.Error()+s.Health().Reason, "voters recover") != c.want {
			t.Errorf("%s: got %v; want the advice: %t", c.members, err, c.want)
		}
	}
}

func TestStalledVoterIsNotLost(t *testing.T) {
	s := surveyWith("a b- c-")
	s.Peers["b"] = Peer{Stalls: true}
	for _, advice := range []string{strings.Join(s.Health().Warnings, "\n"), s.remedy()} {
		if strings.Contains(advice, "voters recover") || !strings.Contains(advice, "MTU") {
			t.Errorf("the advice is %q", advice)
		}
	}
}

func TestPeerOfAnotherReleaseAdvisesNoRecovery(t *testing.T) {
	for _, members := range []string{"a b- c-", "a? b- c- d-"} {
		s := surveyWith(members)
		s.Peers["b"] = Peer{Refuses: true, Incompatible: true}
		warnings := strings.Join(s.Health().Warnings, "\n")
		if strings.Contains(warnings+s.remedy(), "voters recover") || !strings.Contains(warnings, "one release at a time") {
			t.Errorf("%s: the advice is %q and %q", members, warnings, s.remedy())
		}
	}
}

func TestVoterOfAnotherReleaseIsNotLost(t *testing.T) {
	s := surveyOf("pinned a b c-")
	s.Marked = true
	s.Peers["b"] = Peer{Up: true, Blank: true}
	s.Peers["c"] = Peer{Refuses: true, Incompatible: true}

	undecided := s.completes(without(s.Configuration, "b"))
	for _, advice := range []string{s.Blocked(), s.Health().Reason, fmt.Sprint(undecided)} {
		if strings.Contains(advice, "voters recover") || !strings.Contains(advice, "one release at a time") {
			t.Errorf("the advice is %q", advice)
		}
	}
}

func TestUnseen(t *testing.T) {
	for _, c := range []struct {
		members, silent string
		change          func(*Survey)
		want            string
	}{
		{"a b c", "", asItIs, ""},
		{"a b c", "c", asItIs, ""},
		{"a b", "b", asItIs, ""},
		{"a b c d?", "c d", asItIs, ""},
		{"a* b* c*", "", asItIs, ""},
		{"a b c", "b c", asItIs, "no answer from b, c"},
		{"a b* c", "c", asItIs, "no answer from c"},
		{"a b c", "c", abstaining, "no answer from c"},
		{"a b c", "c", bAbstains, "no answer from c"},
		{"a b c", "c", classic, "no answer from c"},
		{"a b c d e f g", "b c d e f g", asItIs, "no answer from b, c, d, e, and 2 more peers"},
	} {
		s := surveyOf(c.members)
		c.change(&s)
		var silent []view.Silent
		for name := range strings.FieldsSeq(c.silent) {
			silent = append(silent, view.Silent{Peer: name})
		}
		if got := s.Unseen(silent); got != c.want {
			t.Errorf("%s without %s: got %q, want %q", c.members, c.silent, got, c.want)
		}
	}
}

// Two members that have swapped their addresses can be corrected one after the other.
func TestMoveToAddressInUse(t *testing.T) {
	s := surveyOf("a b c")
	for name, addr := range map[algo.PeerName]string{"b": "c:1", "c": "b:1"} {
		p := s.Peers[name]
		p.Addr = addr
		s.Peers[name] = p
	}
	if m := s.View().Members[1]; m.Addr != "c:1" || m.ConfiguredAddr != "b:1" {
		t.Errorf("b is shown as %+v", m)
	}
	if _, err := Plan(s, Change{Move: "b", Addr: "x:1"}); err == nil || !strings.Contains(err.Error(), "b still answers at c:1") {
		t.Errorf("a move to another address: %v", err)
	}
	if steps, err := Plan(s, Change{Move: "b", Addr: "c:1"}); err != nil || len(steps) != 1 {
		t.Errorf("a move to the address in use: %v, %v", steps, err)
	}
}

// A machine that has just joined is a spare without links, and has not been away.
func TestSpareWithoutLinksSaysThatItConnects(t *testing.T) {
	s := surveyOf("pinned a? b-")
	got := strings.Join(s.Health().Warnings, "\n")
	if !strings.Contains(got, "a is trying to connect to b. ") || !strings.Contains(got, "conch join") || strings.Contains(got, "was away") {
		t.Errorf("the warnings are:\n%s", got)
	}
}

// An old copy that has just joined again is such a spare. The voters may be old copies too, and cannot invite it.
func TestSpareWithoutLinksNamesTheRecovery(t *testing.T) {
	s := surveyOf("pinned a? b- c-")
	if got := strings.Join(s.Health().Warnings, "\n"); !strings.Contains(got, "conch voters recover") {
		t.Errorf("the warnings are:\n%s", got)
	}
}
