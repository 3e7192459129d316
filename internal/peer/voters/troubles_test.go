package voters

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/view"
)

// announcedSurvey is surveyOf for a cluster whose running members have announced their presence. Sites
// has a letter for each member, or a dot for none. Broken lists pairs that cannot reach each other.
func announcedSurvey(members, sites, broken string) Survey {
	s := surveyOf("pinned " + members)
	for i, m := range s.Members {
		p := s.Peers[m.Name]
		p.Announced = p.Up
		if sites != "" {
			p.Site = strings.Trim(sites[i:i+1], ".")
		}
		for _, other := range s.Members {
			pair := string(min(m.Name, other.Name) + max(m.Name, other.Name))
			if p.Up && s.Peers[other.Name].Up && other.Name != m.Name && (m.Votes || other.Votes) && !slices.Contains(strings.Fields(broken), pair) {
				p.Reaches = append(p.Reaches, other.Name)
			}
		}
		s.Peers[m.Name] = p
	}
	return s
}

func TestTroubles(t *testing.T) {
	for _, c := range []struct {
		members, sites, broken string
		trouble                view.Trouble
		warning, summary       string
	}{
		{members: "a b c d? e?", summary: "survives 1 failure"},
		{members: "a b c d?-", summary: "survives 1 failure"},
		{members: "a b", trouble: view.TooFewVoters, summary: "survives no failure"},
		{members: "a b- c-", sites: "xxy", summary: "too few votes to acquire locks"},

		{members: "a b c", broken: "bc", trouble: view.BrokenLink, warning: "b and c are running, but cannot reach each other: allow connections between b:1 and c:1"},
		{members: "a b c d?", broken: "bd", trouble: view.BrokenLink, warning: "b and d are running"},
		{members: "a b c d? e?", broken: "bc bd be cd ce", trouble: view.BrokenLink, warning: "5 pairs"},

		{members: "a b c", sites: "xyz", summary: "survives 1 failure or the loss of a site"},
		{members: "a b c d e", sites: "xxyyz", summary: "survives 2 failures or the loss of a site"},
		{members: "a b c", sites: "xxx", summary: "survives 1 failure, but not the loss of the site x"},
		{members: "a b c d?", sites: "xxyy", summary: "survives 1 failure, but not the loss of the site x"},
		{members: "a b c d?^", sites: "xxyz", summary: "but not the loss of the site x"},
		{members: "a b c d?", sites: "xxyz", trouble: view.VotesInOneSite, warning: "too many voters are in the site x", summary: "but not the loss of the site x"},
		{members: "a b c d e-", sites: "xxyyz", summary: "survives 1 failure, but not the loss of a site"},
		{members: "a b c-", sites: "xyz", summary: "survives no failure"},
		{members: "a b c", sites: "xy.", trouble: view.VotesInOneSite, warning: "the setting site is missing at c", summary: "survives 1 failure"},
	} {
		s := announcedSurvey(c.members, c.sites, c.broken)
		h := s.Health()
		want := slices.DeleteFunc([]view.Trouble{c.trouble}, func(kind view.Trouble) bool { return kind == "" })
		if !slices.Equal(h.Troubles, want) || !strings.Contains(strings.Join(h.Warnings, "\n"), c.warning) || !strings.HasSuffix(h.Summary(), c.summary) {
			t.Errorf("%+v:\ntroubles %q, warnings %q, summary %q", c, h.Troubles, h.Warnings, h.Summary())
		}
	}
}

func TestClockWarnings(t *testing.T) {
	s := announcedSurvey("a b c d?", "", "")
	for name, ahead := range map[algo.PeerName]time.Duration{"b": 59 * time.Second, "c": -72 * time.Hour, "d": 5 * time.Minute} {
		p := s.Peers[name]
		p.ClockAhead = ahead
		s.Peers[name] = p
	}
	h := s.Health()
	if !h.Ready || !slices.Equal(h.Troubles, []view.Trouble{view.ClocksDiffer}) ||
		len(h.Warnings) != 1 || !strings.Contains(h.Warnings[0], "compared with a, c is 3d behind, d is 5m ahead.") {
		t.Errorf("%+v", h)
	}
}
