package relay_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// This is a model of how an empty memo goes for good (rules 50 to 52), small enough to visit every
// state. There are three voters and one lock. An owner replaces a text by an empty memo. Meanwhile an
// earlier holder's RENEWs with the text may arrive at any time, any voter may be absent for any time,
// and voters may restart or lose their disks, one at a time, and fetch from the others.

// design says which rules are in force.
type design struct {
	all      bool // Rule 50: every voter must have the empty memo, not only a majority.
	support  bool // Rule 50: a voter's word counts only while its support lasts.
	waits    bool // Rule 51: a voter waits for a TTL.
	notBlank bool // Rule 51: a blank voter erases nothing.
	caughtUp bool // Rule 51: nor does one that still fetches after a restart.
	probes   bool // Rule 52: a voter probes a link before it stores an older memo.
	doubts   bool // Rule 52: so does one that has lost its disk.
}

// content is a memo. A higher one is newer.
type content uint8

const (
	nothing content = iota
	someText
	emptyMemo
)

// modelPage is the state of a blank voter's FETCH to one other voter.
type modelPage struct {
	sent, received bool
	content        content
}

type modelVoter struct {
	disk            content
	blank, abstains bool
	behind          bool // It has restarted, and fetches.
	pages           [2]modelPage
	counted         bool // The owner counts its word that it has the empty memo.
	told            bool // A DROP is on its way, or waits here.
	erased, flushed bool
	wiped, late     bool // It has lost its disk; and that was after the owner had begun.
	// These are on the link from the earlier holder, in this order.
	renew, echo, renewBehind bool
}

type modelState struct {
	voters    [3]modelVoter
	believes  bool // The earlier holder does, as a carrier may after its hold has moved.
	begun     bool // The owner has, so the earlier holder has a TTL left at most.
	confirmed bool
	dropped   bool
	wipes     uint8 // So many more disks may be lost, or voters restart.
}

// resurrects reports whether a majority would give the text to a holder after its removal.
func (s *modelState) resurrects() bool {
	for i, a := range s.voters {
		b := s.voters[(i+1)%3]
		if s.confirmed && !a.blank && !b.blank && max(a.disk, b.disk) == someText {
			return true
		}
	}
	return false
}

func (s *modelState) count(is func(modelVoter) bool) (n int) {
	for _, v := range s.voters {
		if is(v) {
			n++
		}
	}
	return n
}

// steps calls try for every step, with whether it is possible and what it does.
func (d design) steps(s *modelState, try func(name string, voter int, possible bool, do func(*modelState, *modelVoter))) {
	counted := s.count(func(v modelVoter) bool { return v.counted })
	try("the earlier holder's lease ends", 0, s.believes, func(s *modelState, _ *modelVoter) { s.believes = false })
	try("the removal is confirmed", 0, counted >= 2, func(s *modelState, _ *modelVoter) { s.confirmed = true })
	try("the owner sends DROP", 0, s.confirmed && !s.dropped && (counted == 3 || !d.all), func(s *modelState, _ *modelVoter) {
		s.dropped = true
		for i := range s.voters {
			s.voters[i].told, s.voters[i].counted = true, false
		}
	})
	for i, v := range s.voters {
		try("% stores the empty memo", i, !v.abstains, func(s *modelState, v *modelVoter) { s.begun, v.disk, v.counted = true, emptyMemo, !s.dropped })
		try("% erases it", i, v.told && v.disk == emptyMemo && (!s.believes || !d.waits) && (!v.blank || !d.notBlank) && (!v.behind || !d.caughtUp), func(_ *modelState, v *modelVoter) {
			v.disk, v.told, v.erased, v.flushed = nothing, false, true, false
			v.renew, v.echo, v.renewBehind = v.renew || v.renewBehind, false, false // The round is a new one.
		})
		try("the earlier holder sends the text to %", i, s.believes, func(_ *modelState, v *modelVoter) {
			v.renew, v.renewBehind = v.renew || !v.echo, v.echo
		})
		try("the text arrives at %", i, v.renew && !v.abstains, func(_ *modelState, v *modelVoter) {
			if doubts := d.probes && v.erased || d.doubts && v.wiped; !doubts || v.flushed {
				v.disk = max(v.disk, someText)
			}
		})
		try("no more texts are on their way to %", i, v.renew, func(_ *modelState, v *modelVoter) { v.renew = false })
		try("the earlier holder answers a PROBE of %", i, (v.erased || v.wiped && !v.abstains) && !v.echo, func(_ *modelState, v *modelVoter) { v.echo = true })
		try("the answer arrives at %", i, v.echo && !v.renew, func(_ *modelState, v *modelVoter) {
			v.flushed, v.echo, v.renew, v.renewBehind = true, false, v.renewBehind, false
		})
		try("% loses its disk", i, s.wipes > 0 && s.count(func(v modelVoter) bool { return v.blank }) == 0, func(s *modelState, v *modelVoter) {
			s.wipes, *v = s.wipes-1, modelVoter{blank: true, abstains: true, wiped: true, late: s.begun, counted: v.counted}
		})
		try("% restarts", i, s.wipes > 0 && !v.blank, func(s *modelState, v *modelVoter) {
			s.wipes, *v = s.wipes-1, modelVoter{disk: v.disk, behind: true, counted: v.counted}
		})
		try("% stops abstaining", i, v.abstains && !(v.late && s.believes), func(_ *modelState, v *modelVoter) { v.abstains, v.counted = false, v.counted && !d.support })
		for k, page := range v.pages {
			try("a voter answers the FETCH of %", i, (v.blank || v.behind) && !v.abstains && !page.sent, func(s *modelState, v *modelVoter) {
				v.pages[k] = modelPage{sent: true, content: s.voters[(i+1+k)%3].disk}
			})
			try("MEMOS arrives at %", i, page.sent && !page.received, func(_ *modelState, v *modelVoter) {
				if v.disk, v.pages[k] = max(v.disk, page.content), (modelPage{sent: true, received: true}); v.pages[1-k].received {
					v.blank, v.behind, v.pages = false, false, [2]modelPage{}
				}
			})
		}
	}
}

// explore visits all states, the nearest first. It returns the steps to one in which the text is back,
// if there is one, and whether the voters can all be rid of the memo.
func (d design) explore(wipes uint8) (steps []string, frees bool, states int) {
	type visit struct {
		state modelState
		from  int
		step  string
		voter int
	}
	var visits []visit
	seen := make(map[modelState]bool)
	for have := range 8 { // Any of the voters may have the text.
		s := modelState{believes: true, wipes: wipes}
		for i := range s.voters {
			s.voters[i].disk = content(have >> i & 1)
		}
		visits, seen[s] = append(visits, visit{state: s, from: -1}), true
	}
	for at := 0; at < len(visits); at++ {
		s := visits[at].state
		if s.resurrects() {
			for v := visits[at]; v.from >= 0; v = visits[v.from] {
				steps = append(steps, strings.ReplaceAll(v.step, "%", string(rune('a'+v.voter))))
			}
			slices.Reverse(steps)
			return steps, frees, len(visits)
		}
		frees = frees || s.count(func(v modelVoter) bool { return v.erased && v.disk == nothing }) == 3
		var next modelState
		d.steps(&s, func(name string, voter int, possible bool, do func(*modelState, *modelVoter)) {
			if !possible {
				return
			}
			next = s
			if do(&next, &next.voters[voter]); !seen[next] {
				visits, seen[next] = append(visits, visit{next, at, name, voter}), true
			}
		})
	}
	return nil, frees, len(visits)
}

func TestErasureModel(t *testing.T) {
	longtest.Skip(t)
	rules := design{all: true, support: true, waits: true, notBlank: true, caughtUp: true, probes: true, doubts: true}
	steps, frees, states := rules.explore(longtest.Pick[uint8](1, 1, 2))
	if t.Logf("%d states", states); steps != nil || !frees {
		t.Errorf("the memo can go for good: %t; the text comes back after: %q", frees, steps)
	}
}

// Each rule is needed. With -v, the test prints the shortest run that shows it.
func TestErasureModelWithoutARule(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	for i := range 7 {
		d := design{all: i != 0, support: i != 1, waits: i != 2, notBlank: i != 3, probes: i != 4, doubts: i != 5, caughtUp: i != 6}
		steps, _, _ := d.explore(1)
		if t.Logf("%+v:\n%s", d, strings.Join(steps, "\n")); steps == nil {
			t.Errorf("%+v is safe, too", d)
		}
	}
}
