package voters

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
)

// scene is what a voter sees for a while.
type scene struct {
	members string // as for surveyOf
	lasts   time.Duration
}

// firstMove shows scenes to an autopilot, and returns the second and the result of its first step.
func firstMove(adjust func(*Survey), scenes ...scene) string {
	var pilot autopilot
	var elapsed time.Duration
	for _, sc := range scenes {
		s := surveyOf("pinned " + sc.members)
		adjust(&s)
		ticks := true
		for end := elapsed + sc.lasts; elapsed < end; elapsed += time.Second {
			if !ticks {
				continue
			}
			var step *Step
			if step, _, ticks = pilot.next(&s, noon().Add(elapsed)); step != nil {
				return fmt.Sprintf("%s: %s", elapsed, marks(step.Next))
			}
		}
	}
	return ""
}

func TestAutopilot(t *testing.T) {
	const long = time.Hour
	usual := func(*Survey) {}
	five := func(s *Survey) { s.WantVoters = 5 }
	off := func(s *Survey) { s.ReplaceAfter = 0 }
	at := func(name algo.PeerName) func(*Survey) { return func(s *Survey) { s.Self = name } }
	peer := func(name algo.PeerName, change func(*Peer)) func(*Survey) {
		return func(s *Survey) {
			p := s.Peers[name]
			change(&p)
			s.Peers[name] = p
		}
	}
	for what, c := range map[string]struct {
		adjust func(*Survey)
		scenes []scene
		want   string
	}{
		"one spare is no pair":             {usual, []scene{{"a b?", long}}, ""},
		"a pair begins":                    {usual, []scene{{"a b? c?", long}}, "2s: a b c?"},
		"a pair is completed":              {off, []scene{{"a b c?", long}}, "2s: a b c"},
		"voters take turns":                {at("b"), []scene{{"a b c?", long}}, "7s: a b c"},
		"a spare proposes nothing":         {at("c"), []scene{{"a b c?", long}}, ""},
		"three are enough":                 {usual, []scene{{"a b c d? e?", long}}, ""},
		"five on request":                  {five, []scene{{"a b c d? e?", long}}, "2s: a b c d e?"},
		"no pair while a voter is down":    {five, []scene{{"a b c- d? e?", 9 * time.Minute}}, ""},
		"a member has opted out":           {usual, []scene{{"a b c- d?^", long}}, ""},
		"a dead voter with a spare":        {usual, []scene{{"a b c- d?", long}}, "10m2s: a b c? d?"},
		"a dead voter without a spare":     {usual, []scene{{"a b c- d?-", long}}, ""},
		"a dead voter among five by hand":  {usual, []scene{{"a b c d e- f?", long}}, "10m2s: a b c d e f"},
		"a dead voter among four":          {five, []scene{{"a b c- d", long}}, "10m2s: a b c? d"},
		"replace-after is off":             {off, []scene{{"a b c- d?", long}, {"a b c* d?", long}, {"a b", long}}, ""},
		"a spare that has just come":       {usual, []scene{{"a b c- d?-", long}, {"a b c- d?", long}}, "1h0m32s: a b c? d?"},
		"a spare that comes and goes":      {usual, []scene{{"a b c- d?-", long}, {"a b c- d?", 29 * time.Second}, {"a b c- d?-", time.Second}, {"a b c- d?", 29 * time.Second}}, ""},
		"a spare that cannot vote":         {peer("d", func(p *Peer) { p.Settled = false }), []scene{{"a b c- d?", long}}, ""},
		"a spare that is ready goes first": {peer("c", func(p *Peer) { p.Settled = false }), []scene{{"a b c? d?", long}}, "2s: a b c? d"},
		"short outages":                    {usual, []scene{{"a b c- d?", 9 * time.Minute}, {"a b c d?", time.Second}, {"a b c- d?", 9 * time.Minute}}, ""},
		"a minority":                       {usual, []scene{{"a b- c- d? e?", long}}, ""},
		"time without a majority":          {usual, []scene{{"a b- c- d?", long}, {"a b c- d?", long}}, "1h10m2s: a b c? d?"},
		"two voters remain":                {usual, []scene{{"a b", long}}, "10m2s: a b?"},
		"only the first begins a pair":     {func(s *Survey) { five(s); at("b")(s) }, []scene{{"a b c d? e?", long}}, ""},
		"only the first gives a pair up":   {at("b"), []scene{{"a b c?-", long}}, ""},
		"a wiped voter":                    {usual, []scene{{"a b c*", long}}, "2s: a b c?+"},
		"a voter has rejoined":             {usual, []scene{{"a b c? d?+", long}}, "2s: a b c? d"},
		"it is down again":                 {usual, []scene{{"a b c? d?+-", long}}, "2s: a b c d?"},
		"it was the fifth by hand":         {usual, []scene{{"a b c d e?+", long}}, "2s: a b c d e"},
		"the former voter is last":         {usual, []scene{{"a b c d?", time.Minute}, {"a b c? d?", long}}, "1m2s: a b c? d"},
		"an undecided version":             {peer("b", func(p *Peer) { p.Undecided = true }), []scene{{"a b c", long}}, "2s: a b c"},
	} {
		if got := firstMove(c.adjust, c.scenes...); got != c.want {
			t.Errorf("%s: got %q, want %q", what, got, c.want)
		}
	}
}

// A step that keeps failing must not flood the audit log.
func TestAutopilotBacksOff(t *testing.T) {
	var pilot autopilot
	s, attempts := surveyOf("pinned a b c?"), 0
	for second := range 3600 {
		if step, _, _ := pilot.next(&s, noon().Add(time.Duration(second)*time.Second)); step != nil {
			attempts++
		}
	}
	if attempts < 12 || attempts > 20 {
		t.Errorf("%d attempts in an hour", attempts)
	}
}

func TestWarnings(t *testing.T) {
	for members, want := range map[string]string{
		"a b c-":            "",
		"pinned a b c":      "",
		"pinned a b? c?":    "",
		"pinned a b- c- d?": "",
		"pinned a b?":       "the cluster has only 1 of its 3 voters: add machines with conch invite",
		"pinned a b c- d?^": "there is no spare to take the vote of c: bring it back, or add a machine with conch invite",
		"pinned a b c- d?":  "a spare takes the vote of c once it has been down for 10m",
		"pinned a b c d e?": "4 voters survive no more failures than 3, so one gives up its vote after 10m",
	} {
		s := surveyOf(members)
		if got := strings.Join(s.Health().Warnings, "; "); got != want {
			t.Errorf("%s: got %q, want %q", members, got, want)
		}
	}
}

func TestRejoinedVoterIsNotReady(t *testing.T) {
	for members, want := range map[string]bool{"a?+ b c": false, "a? b c": true, "a?+ b c d": true} {
		s := surveyOf("pinned " + members)
		if h := s.Health(); h.Ready != want {
			t.Errorf("%s: %s", members, h)
		}
	}
}
