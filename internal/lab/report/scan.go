package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/lab/report/drawing"
	"github.com/conchlock/conch/internal/trace"
)

// scan is what one pass over a run finds out, of all locks and in full of the
// one that the report is about. It keeps a few words for each entry and each
// kind of message, and nothing of the rest.
type scan struct {
	peers    []algo.PeerName
	begin    time.Time // the first event, by the clocks
	locks    map[string]*scannedLock
	contacts []string                 // the first few of the lines in which a peer was connected to another
	joins    []string                 // the first few of the lines in which a peer found another by gossip
	files    map[string]*extent       // what there is to refer to
	seq      int                      // how many events there were
	end      time.Time                // the last event, by the clocks
	downs    []span                   // the times in which peers were down; without an end if they were not started again
	lives    map[int]*life            // of each peer
	entries  map[*history.Hold]*entry // of the holds that are not over

	unacknowledged map[trace.MessageID]bool // the messages whose link ended before their acknowledgement
}

// life is what is known of a peer so far.
type life struct {
	last    time.Time // its last event
	stopped bool      // by itself
	down    int       // since it was killed, which of the downs this is, from 1

	incarnation algo.Incarnation // of its last event
}

// extent is which lines of a file hold events.
type extent struct {
	last int
	torn map[int]bool // before the last, and holding none
}

// has says that a line is known to hold an event.
func (x *extent) has(line int) bool {
	return x != nil && line >= 1 && line <= x.last && len(x.torn) < tornMax && !x.torn[line]
}

// see takes note of a line that holds an event.
func (x *extent) see(line int) {
	for i := x.last + 1; i < line && len(x.torn) < tornMax; i++ {
		x.torn[i] = true
	}
	x.last = max(x.last, line)
}

// tornMax bounds how many of them are remembered. Each is what a killed process
// leaves behind.
const tornMax = 10_000

// scannedLock is what happened to one lock.
type scannedLock struct {
	name    string
	entries []*entry // by token
	kinds   []*kind  // in the order of their first messages

	unmet []span // the requests that did not lead to an entry

	requests map[int]wish // of each peer, the request that is open
}

// entry is one entry. Places in the run (asked, entered, ended, oldest) are numbers of
// events in causal order, from 1; 0 stands for none.
type entry struct {
	number   int // in the order of tokens, from 1
	peer     algo.PeerName
	token    algo.Token
	lowest   algo.Token // of the holds that were inside when it entered, itself among them
	share    algo.Share
	stamp    algo.Stamp // of the request
	asked    int
	askedAt  time.Time
	entered  int
	at       time.Time
	ended    int
	endedAt  time.Time  // or when the record ends
	how      trace.Kind // of the end
	oldest   int        // the oldest request of another peer that was open when it entered
	askedPos history.Pos
	pos      history.Pos
	endPos   history.Pos

	knownToHolder bool         // its request happened before the exit of another peer
	rivals        []algo.Stamp // the requests that reached its peer while it waited
}

// waited is from request to entry, by the peer's own clock.
func (e *entry) waited() time.Duration { return max(e.at.Sub(e.askedAt), 0) }

// kind is a kind of message of a lock.
type kind struct {
	name         string
	count        int
	upkeep       int
	from, to     algo.PeerName // of the first
	reason       string
	sent, handed history.Pos // where the first is sent, and received
	id           trace.MessageID
}

// wish is a request that is open.
type wish struct {
	seq   int
	at    time.Time
	pos   history.Pos
	stamp algo.Stamp
	index uint64 // in the trace of its peer

	knownToHolder bool         // it happened before the exit of another peer
	rivals        []algo.Stamp // the first few requests that have reached its peer since
}

// scanRun reads a run.
func scanRun(m *history.Merger) *scan {
	s := &scan{peers: m.Peers(), locks: map[string]*scannedLock{}, files: map[string]*extent{}, lives: map[int]*life{}, entries: map[*history.Hold]*entry{}}
	s.unacknowledged = map[trace.MessageID]bool{}
	for e, c := range history.Holds(m.Events()) {
		s.event(e)
		s.request(e)
		s.hold(e, c)
		s.live(e)
	}
	for _, l := range s.locks {
		for who, name := range s.peers {
			l.giveUp(who, name, s.end)
		}
		for _, e := range l.entries {
			if e.ended == 0 {
				e.endedAt = s.end
			}
		}
		l.sort()
	}
	return s
}

// sort puts the entries into the order of their tokens.
func (l *scannedLock) sort() {
	slices.SortStableFunc(l.entries, func(a, b *entry) int { return cmp.Compare(a.token, b.token) })
	for i, e := range l.entries {
		e.number = i + 1
	}
}

func (s *scan) event(e *history.Merged) {
	s.seq++
	if s.begin.IsZero() || e.At.Before(s.begin) {
		s.begin = e.At
	}
	name := file(e.Pos.File)
	if s.files[name] == nil {
		s.files[name] = &extent{torn: map[int]bool{}}
	}
	s.files[name].see(e.Pos.Line)
	switch e.Kind {
	case trace.LinkUp:
		if len(s.contacts) < contactsMax {
			s.contacts = append(s.contacts, e.Pos.String())
		}
	case trace.Join:
		if len(s.joins) < contactsMax {
			s.joins = append(s.joins, e.Pos.String())
		}
	case trace.Send, trace.Receive:
		if e.Lock != "" {
			s.lock(e.Lock).message(e)
		}
	case trace.Drop:
		if e.Unacknowledged() {
			s.unacknowledged[e.Message.ID] = true
		}
	}
}

// request takes note of requests, and of those that end without an entry.
func (s *scan) request(e *history.Merged) {
	switch e.Kind {
	case trace.Start, trace.Crash:
		for _, l := range s.locks {
			l.giveUp(e.Who, e.Peer, e.At)
		}
	case trace.Request:
		s.lock(e.Lock).requests[e.Who] = wish{seq: s.seq, at: e.At.Add(-e.Waited), pos: e.Pos, stamp: e.Stamp(), index: e.Index}
	case trace.Receive:
		if e.Lock != "" && e.Message.Kind == "request" {
			s.lock(e.Lock).addRival(e)
		}
	case trace.Exit:
		s.lock(e.Lock).markKnown(e)
	case trace.Cancel:
		s.lock(e.Lock).giveUp(e.Who, e.Peer, e.At)
	}
}

// hold takes note of entries, and of the ends of their holds.
func (s *scan) hold(e *history.Merged, c history.Change) {
	if e.Kind.HasToken() {
		s.lock(e.Lock) // A trace may have no more of a lock than the end of a hold.
	}
	for _, h := range c.Ended {
		if x := s.entries[h]; x != nil {
			x.ended, x.endedAt, x.how, x.endPos = s.seq, e.At, e.Kind, e.Pos
		}
		if h.Over {
			delete(s.entries, h)
		}
	}
	switch e.Kind {
	case trace.Enter:
		s.entries[c.Began.Hold] = s.lock(e.Lock).enter(s.seq, e)
	case trace.Resume:
		if x := s.entries[c.Began.Hold]; x != nil {
			x.ended, x.endedAt, x.how = 0, time.Time{}, ""
		}
	}
}

// live takes note of the times in which a peer was down.
func (s *scan) live(e *history.Merged) {
	p := s.lives[e.Who]
	if p == nil {
		p = &life{stopped: true}
		s.lives[e.Who] = p
	}
	switch {
	case e.Kind == trace.Crash:
		s.downs = append(s.downs, span{peer: e.Peer, from: e.At, what: drawing.Broken})
		p.down = len(s.downs)
	case e.Kind == trace.Start && p.down > 0:
		s.downs[p.down-1].to = e.At
		p.down = 0
	case e.Kind == trace.Start && !p.stopped: // killed, and nobody said when
		s.downs = append(s.downs, span{e.Peer, p.last, e.At, drawing.Broken})
	}
	p.stopped = e.Kind == trace.Stop
	p.last, p.incarnation = e.At, e.Incarnation
	if e.At.After(s.end) {
		s.end = e.At
	}
}

// markKnown marks the open requests of other peers that happened before an exit.
func (l *scannedLock) markKnown(exit *history.Merged) {
	for who, w := range l.requests {
		if who != exit.Who && exit.Past.Has(who, w.index) {
			w.knownToHolder = true
			l.requests[who] = w
		}
	}
}

// addRival notes a request that a peer receives while its own is open. A request is first sent
// at the time of its stamp.
func (l *scannedLock) addRival(e *history.Merged) {
	const most = 16
	if w, open := l.requests[e.Who]; open && len(w.rivals) < most {
		m := e.Message
		w.rivals = append(w.rivals, algo.Stamp{Time: m.Clock, Peer: m.From, Incarnation: m.ID.Incarnation})
		l.requests[e.Who] = w
	}
}

// giveUp ends the request of a peer, if one is open.
func (l *scannedLock) giveUp(who int, peer algo.PeerName, at time.Time) {
	if w, open := l.requests[who]; open {
		l.unmet = append(l.unmet, span{peer, w.at, at, drawing.Waiting})
		delete(l.requests, who)
	}
}

// enter adds the entry of an event, and ends its peer's request.
func (l *scannedLock) enter(seq int, e *history.Merged) *entry {
	from := l.requests[e.Who]
	delete(l.requests, e.Who)
	x := &entry{peer: e.Peer, token: e.Token, lowest: cmp.Or(e.Lowest, e.Token), share: e.Share, stamp: from.stamp, asked: from.seq, askedAt: from.at, askedPos: from.pos, entered: seq, at: e.At, pos: e.Pos}
	x.knownToHolder, x.rivals = from.knownToHolder, from.rivals
	if from.seq == 0 {
		x.askedAt = e.At
	}
	for _, w := range l.requests {
		if x.oldest == 0 || w.seq < x.oldest {
			x.oldest = w.seq
		}
	}
	l.entries = append(l.entries, x)
	return x
}

func (s *scan) lock(name string) *scannedLock {
	l := s.locks[name]
	if l == nil {
		l = &scannedLock{name: name, requests: map[int]wish{}}
		s.locks[name] = l
	}
	return l
}

const contactsMax = 10

// kindsMax bounds how many kinds of messages a report lists. No algorithm has so
// many.
const kindsMax = 50

// message counts a message, and remembers the first of its kind.
func (l *scannedLock) message(e *history.Merged) {
	m := e.Message
	i := slices.IndexFunc(l.kinds, func(k *kind) bool { return k.name == m.Kind })
	if e.Kind == trace.Receive {
		if i >= 0 && l.kinds[i].id == m.ID {
			l.kinds[i].handed = e.Pos
		}
		return
	}
	if i < 0 {
		if i = len(l.kinds); i == kindsMax {
			return
		}
		l.kinds = append(l.kinds, &kind{name: m.Kind, from: m.From, to: m.To, reason: e.Reason, sent: e.Pos, id: m.ID})
	}
	l.kinds[i].count++
	if m.Upkeep {
		l.kinds[i].upkeep++
	}
}

// between returns the entries whose holds stood between the request of an entry
// and the entry, by number.
func (l *scannedLock) between(e *entry) []*entry {
	var list []*entry
	lowest := algo.Token(0) // what is below was over before the request
	for i := e.number - 2; i >= 0 && l.entries[i].token >= lowest; i-- {
		x := l.entries[i]
		if x.entered < e.asked {
			lowest = max(lowest, x.lowest)
		}
		if x.ended == 0 || x.ended > e.asked {
			list = append(list, x)
		}
	}
	slices.Reverse(list)
	return list
}

// waitedFor returns those of them that it had to wait for. Others that share the lock were not
// in its way, unless they left before the entry, and there was no room beside them.
func (l *scannedLock) waitedFor(e *entry) []*entry {
	list := l.between(e)
	shares := func(x *entry) bool {
		return !e.share.Whole() && !x.share.Whole() && x.share.Of == e.share.Of
	}
	taken := uint64(e.share.Take)
	for _, x := range list {
		if shares(x) {
			taken += uint64(x.share.Take)
		}
	}
	return slices.DeleteFunc(list, func(x *entry) bool {
		return shares(x) && (taken <= uint64(e.share.Of) || x.ended == 0 || x.ended > e.entered)
	})
}

// busiest returns the entry that had to wait for the most others, where no death
// came in between, and of those the one that waited longest; nil if nobody had to
// wait.
func (l *scannedLock) busiest() *entry {
	var best *entry
	most := 0
	for _, e := range l.entries {
		n := len(l.waitedFor(e))
		if l.telling(e) && (n > most || n == most && e.waited() > best.waited()) {
			best, most = e, n
		}
	}
	return best
}

// after returns the entry that came next after a token; nil if none did.
func (l *scannedLock) after(token algo.Token) *entry {
	for _, e := range l.entries {
		if e.token > token {
			return e
		}
	}
	return nil
}
