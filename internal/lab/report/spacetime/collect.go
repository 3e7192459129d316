package spacetime

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/lab/report/story"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/internal/trace"
)

// collector takes the events of a run.
type collector struct {
	Options
	t      *Timeline
	locks  map[string]bool
	column map[algo.PeerName]int
	peers  []*peer
	flying map[trace.MessageID]flight
	seq    int
	end    time.Time // the last event of all
	until  time.Time // the end of the hold of Path, once it has been seen

	unacknowledged map[*arrow]time.Time // when the sender has given each of these up
}

// peer is what a collector knows of one.
type peer struct {
	at      time.Time // of its last event, but never before what came first
	step    *step
	begun   bool
	waiting *bar
	holding []stay // one, or several that share the lock
	away    *bar   // down or unborn
	ended   bool   // its last event is a stop or a crash
	gaps    bool   // events are missing in its trace
}

// recordedUntil reports whether the trace of the peer has all its events up to a moment.
func (p *peer) recordedUntil(t time.Time) bool { return !p.gaps && (p.ended || p.at.After(t)) }

// stay is the bar of a stay that lasts.
type stay struct {
	of *history.Stay
	*bar
}

// flight is a message that has not arrived yet.
type flight struct {
	at    time.Time
	arrow *arrow
	kept  bool // the arrow is in the timeline
}

// stepMax is how far the events of one step lie apart, at most.
const stepMax = time.Millisecond

func newCollector(names []algo.PeerName, o Options) *collector {
	c := &collector{
		Options: o, locks: map[string]bool{}, column: map[algo.PeerName]int{}, flying: map[trace.MessageID]flight{},
		t: &Timeline{lock: o.Lock, begin: o.Begin, origin: cmp.Or(o.Origin, "the beginning"), path: o.Path, traces: len(names)},

		unacknowledged: map[*arrow]time.Time{},
	}
	for _, name := range names {
		c.who(name)
		c.peers = append(c.peers, &peer{})
	}
	return c
}

// who returns the column of a peer. One that has no trace gets one, too.
func (c *collector) who(name algo.PeerName) int {
	i, ok := c.column[name]
	if !ok {
		i = len(c.t.peers)
		c.t.peers = append(c.t.peers, name)
		c.column[name] = i
	}
	return i
}

// add takes an event.
func (c *collector) add(e *history.Merged, change history.Change) {
	if e.Lock != "" {
		c.locks[e.Lock] = true
		c.t.lock = cmp.Or(c.t.lock, e.Lock)
	}
	p := c.peers[e.Who]
	p.ended = e.Kind == trace.Stop || e.Kind == trace.Crash
	p.gaps = p.gaps || e.Gap != ""
	if c.t.begin.IsZero() {
		c.t.begin = e.At
	}
	p.at = later(p.at, e.At)
	c.end = later(c.end, p.at)
	ofPeer := e.Kind == trace.Start || e.Kind == trace.Stop || e.Kind == trace.Crash
	if e.Lock != c.t.lock && !ofPeer || c.t.lock == "" && !ofPeer {
		return
	}
	if e.Kind == trace.Receive {
		p.at = later(p.at, c.flying[e.Message.ID].at)
	}
	place := story.Place{Who: e.Who, Index: e.Index}
	told := c.Path != nil && c.Path.Has(place)
	if c.Path != nil && place == c.Path.End {
		c.until = p.at
	}
	st := c.step(p, e, ofPeer)
	shown, inside := c.show(p, st, e, change, told), c.within(st.at, told)
	st.told = st.told || told && shown
	if shown && inside && !st.drawn {
		st.drawn = true
		c.t.steps = append(c.t.steps, st)
	}
	c.t.cut = c.t.cut || shown && !st.drawn && !c.room() && (told || c.bounds(st.at))
	if shown || e.Kind == trace.Note {
		st.tip(e)
	}
}

// within says that a moment is to be drawn.
func (c *collector) within(at time.Time, told bool) bool {
	return c.room() && (told || c.bounds(at))
}

// room says that more can be drawn.
func (c *collector) room() bool {
	return len(c.t.arrows) < c.Most && len(c.t.steps) < stepsMost*c.Most
}

// bounds says that a moment is within what was asked for.
func (c *collector) bounds(at time.Time) bool {
	if c.Path != nil {
		return !at.Before(c.Path.From) && (c.until.IsZero() || !at.After(c.until))
	}
	since := at.Sub(c.t.begin)
	return (c.From == 0 || since >= c.From) && (c.To == 0 || since <= c.To)
}

// step returns the step that an event belongs to: a new one, if it stands apart.
func (c *collector) step(p *peer, e *history.Merged, apart bool) *step {
	st := p.step
	if st == nil || apart || st.clock != e.Clock || st.inc != e.Incarnation || e.At.Sub(st.last) > stepMax {
		c.seq++
		st = &step{who: e.Who, at: p.at, seq: c.seq, clock: e.Clock, inc: e.Incarnation}
		p.step = st
	}
	st.last = e.At
	return st
}

// show takes down what an event shows, if anything.
func (c *collector) show(p *peer, st *step, e *history.Merged, change history.Change, told bool) bool {
	at := edge{st, st.at}
	switch e.Kind {
	case trace.Request:
		c.open(&p.waiting, waiting, at)
	case trace.Cancel, trace.Enter:
		c.close(&p.waiting, at, false)
	case trace.Extend:
		if e.Share == (algo.Share{}) {
			return false
		}
	case trace.Resume, trace.Exit, trace.Lost, trace.LetGo, trace.Reserve, trace.Remove, trace.Expire:
	case trace.Stop, trace.Crash:
		c.close(&p.waiting, at, false)
		c.open(&p.away, down, at)
	case trace.Start:
		return c.start(p, st, e, change)
	case trace.Send:
		return c.send(st, e, told)
	case trace.Receive:
		return c.receive(st, e, told)
	case trace.Drop:
		return c.drop(e)
	default:
		return false
	}
	c.follow(p, at, change, e.Kind == trace.Lost || e.Kind == trace.Crash)
	p.begun = true
	st.marks = append(st.marks, mark{kind: e.Kind, token: e.Token, share: e.Share})
	return true
}

// start takes the beginning of an incarnation. If nothing says how the one
// before ended, that was after its last step.
func (c *collector) start(p *peer, st *step, e *history.Merged, change history.Change) bool {
	at := edge{st, st.at}
	if !p.begun {
		p.away = &bar{kind: unborn, who: e.Who}
	} else if p.away == nil {
		c.close(&p.waiting, at, false)
		c.follow(p, at, change, true)
		c.open(&p.away, down, at)
	}
	st.marks = append(st.marks, mark{kind: trace.Start, again: p.begun})
	p.begun = true
	c.close(&p.away, at, false)
	return true
}

// follow ends and begins the bars of stays. A new one gets a slot beside those that last.
func (c *collector) follow(p *peer, at edge, change history.Change, broken bool) {
	p.holding = slices.DeleteFunc(p.holding, func(s stay) bool {
		left := slices.Contains(change.Left, s.of)
		if left {
			c.close(&s.bar, at, broken)
		}
		return left
	})
	if s := change.Began; s != nil {
		b := &bar{kind: holding, who: at.step.who, from: at, token: s.Token, share: s.Share}
		for slices.ContainsFunc(p.holding, func(other stay) bool { return other.slot == b.slot }) {
			b.slot++
		}
		p.holding = append(p.holding, stay{s, b})
	}
}

// open begins a bar, and ends the one before if that has no end.
func (c *collector) open(b **bar, kind barKind, from edge) {
	c.close(b, from, false)
	*b = &bar{kind: kind, who: from.step.who, from: from}
}

// close ends a bar, and keeps it if it may be seen.
func (c *collector) close(b **bar, to edge, broken bool) {
	if *b == nil {
		return
	}
	(*b).to, (*b).broken = to, broken
	c.keep(*b)
	*b = nil
}

// keep keeps a bar unless it is before or after what is drawn.
func (c *collector) keep(b *bar) {
	drawn := shown(b.from.step) || shown(b.to.step)
	first := c.t.begin.Add(c.From)
	if c.Path != nil {
		first = c.Path.From
	}
	over := !b.to.at.IsZero() && b.to.at.Before(first)
	beyond := !b.from.at.IsZero() && b.from.at.After(first) && !c.within(b.from.at, false)
	if drawn || !over && !beyond {
		c.t.bars = append(c.t.bars, b)
	}
}

func (c *collector) send(st *step, e *history.Merged, told bool) bool {
	if e.Message.Upkeep && !c.Upkeep && !told {
		return false
	}
	a := &arrow{
		from: e.Who, to: c.who(e.Message.To), kind: e.Message.Kind, clock: e.Message.Clock, upkeep: e.Message.Upkeep,
		told: told, why: e.Reason, sent: st,
	}
	st.sends = true
	kept := c.within(st.at, told)
	switch {
	case kept:
		c.t.arrows = append(c.t.arrows, a)
	case told || c.bounds(st.at):
		c.t.more++
	}
	c.flying[e.Message.ID] = flight{st.at, a, kept}
	return true
}

func (c *collector) receive(st *step, e *history.Merged, told bool) bool {
	f, ok := c.flying[e.Message.ID]
	delete(c.flying, e.Message.ID)
	for _, s := range e.Skipped {
		delete(c.flying, s.ID)
	}
	if e.Message.Upkeep && !c.Upkeep && !ok && !told {
		return false
	}
	if !ok { // its send is missing
		f.arrow = &arrow{from: c.who(e.Message.From), to: e.Who, kind: e.Message.Kind, clock: e.Message.Clock, upkeep: e.Message.Upkeep}
	}
	a := f.arrow
	a.received, a.fate, a.told = st, received, a.told || told
	if !f.kept && c.within(st.at, told) {
		c.t.arrows = append(c.t.arrows, a)
	}
	st.arrivals = append(st.arrivals, a)
	return true
}

// drop notes that a peer has given a message up. The arrow shows that where the message was sent.
func (c *collector) drop(e *history.Merged) bool {
	f, flying := c.flying[e.Message.ID]
	switch {
	case !flying || !f.kept:
	case e.Unacknowledged():
		c.unacknowledged[f.arrow] = e.At
	default:
		f.arrow.fate = dropped
	}
	return false
}

// judgeUnacknowledged calls an unacknowledged message dropped if the trace of its receiver shows
// that it has not arrived. Without such a trace, nobody knows.
func (c *collector) judgeUnacknowledged() {
	for a, linkEnded := range c.unacknowledged {
		traced := a.to < len(c.peers)
		if a.fate == onItsWay && traced && c.peers[a.to].recordedUntil(linkEnded) {
			a.fate = dropped
		}
	}
}

// finish closes what is open and leaves out what has turned out to be after
// the end.
func (c *collector) finish() *Timeline {
	for _, p := range c.peers {
		for _, s := range p.holding {
			c.keep(s.bar)
		}
		for _, b := range []*bar{p.waiting, p.away} {
			if b != nil {
				c.keep(b)
			}
		}
	}
	c.judgeUnacknowledged()
	t := c.t
	if c.Path != nil && !c.until.IsZero() {
		for _, st := range t.steps {
			st.drawn = st.told || !st.at.After(c.until)
		}
		t.steps = slices.DeleteFunc(t.steps, func(st *step) bool { return !st.drawn })
	}
	t.arrows = slices.DeleteFunc(t.arrows, func(a *arrow) bool { return !shown(a.sent) && !shown(a.received) })
	if c.Whole {
		t.keepWhole()
	}
	return t
}

// keepWhole removes the arrows that lack an end, and the steps that then show nothing.
func (t *Timeline) keepWhole() {
	partial := func(a *arrow) bool { return !a.whole() }
	t.arrows = slices.DeleteFunc(t.arrows, partial)
	ends := map[*step]bool{}
	for _, a := range t.arrows {
		ends[a.sent], ends[a.received] = true, true
	}
	for _, st := range t.steps {
		st.arrivals = slices.DeleteFunc(st.arrivals, partial)
		st.drawn = ends[st] || len(st.marks) > 0
	}
	t.steps = slices.DeleteFunc(t.steps, func(st *step) bool { return !st.drawn })
}

func shown(st *step) bool { return st != nil && st.drawn }

// tip adds an event to what is shown when one points at the step.
func (s *step) tip(e *history.Merged) {
	const most = 12
	if len(s.tips) > most {
		return
	}
	if len(s.tips) == most {
		s.tips = append(s.tips, "and more")
		return
	}
	text := trace.Phrase(&e.Event)
	if e.Kind == trace.Enter || e.Kind == trace.Resume {
		text += " with fencing token " + strconv.FormatUint(uint64(e.Token), 10) + portion(e.Share)
	}
	if e.Reason != "" && e.Kind != trace.Note {
		text += trace.ReasonSuffix(e.Kind, e.Reason)
	}
	s.tips = append(s.tips, words.Fit(text, 160))
}

func later(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}
