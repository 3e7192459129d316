package export

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/trace"
)

// Perfetto writes all events in the Trace Event Format of Chrome, which
// ui.perfetto.dev opens: a process for each peer. In it one track has the steps
// that the peer took, with arrows for the messages, and one for each lock has
// when the peer waited for it and when it held it. Instants are what went wrong,
// and notes. Times are microseconds since begin, each by the clock on the wall of
// its peer: where these disagree, an arrow may point back.
//
// Nothing is kept but each peer's last step and what is open.
func Perfetto(w io.Writer, m *history.Merger, begin time.Time) error {
	p := &perfetto{out: bufio.NewWriter(w), begin: begin, column: map[algo.PeerName]int{}}
	p.out.WriteString("{\"displayTimeUnit\":\"ms\",\"traceEvents\":[")
	for i, name := range m.Peers() {
		p.column[name] = i
		p.peers = append(p.peers, &actor{pid: i + 1, locks: map[string][]*holding{}})
		p.write(event{Name: "process_name", Phase: "M", PID: i + 1, Args: map[string]any{"name": "peer " + string(name)}})
		p.write(event{Name: "process_sort_index", Phase: "M", PID: i + 1, Args: map[string]any{"sort_index": i}})
		p.write(event{Name: "thread_name", Phase: "M", PID: i + 1, TID: stepTrack, Args: map[string]any{"name": "steps"}})
	}
	for e, c := range history.Holds(m.Events()) {
		p.add(e, c)
		if p.err != nil {
			return p.err
		}
	}
	for _, a := range p.peers {
		p.endStep(a, time.Time{})
		p.endAll(a, a.last, "when the record ended")
	}
	if p.err != nil {
		return p.err
	}
	p.out.WriteString("\n]}\n")
	return p.out.Flush()
}

// stepTrack is the track of steps; locks have those after it.
const stepTrack = 1

// stepLong is how long a step is drawn, if the next does not come before: it
// takes no time, but arrows need something to be tied to.
const stepLong = 20 * time.Microsecond

// event is one of the format's.
type event struct {
	Name     string         `json:"name,omitempty"`
	Category string         `json:"cat,omitempty"`
	Phase    string         `json:"ph"`
	Time     float64        `json:"ts"`
	Duration *float64       `json:"dur,omitempty"`
	PID      int            `json:"pid"`
	TID      int            `json:"tid"`
	ID       uint64         `json:"id,omitempty"` // of an arrow
	Bind     string         `json:"bp,omitempty"`
	Scope    string         `json:"s,omitempty"`
	Args     map[string]any `json:"args,omitempty"`
}

type perfetto struct {
	out    *bufio.Writer
	begin  time.Time
	peers  []*actor
	column map[algo.PeerName]int
	arrows uint64
	some   bool // events were written
	err    error
}

// actor is a peer, with what has not ended yet.
type actor struct {
	pid   int
	step  *step
	last  time.Time // of its last event
	locks map[string][]*holding
	all   []*holding // in the order in which they came up
}

// step is what a peer did at one time of its clock.
type step struct {
	to    time.Time // of its last event
	clock uint64
	inc   uint64
	did   []string
	why   []string
}

// holding is a track of a lock at one peer. Holds that share the lock have one each.
type holding struct {
	tid            int
	waits          bool
	stay           *history.Stay // It is nil while nobody holds the lock on this track.
	since, entered time.Time
}

func (p *perfetto) micros(at time.Time) float64 { return float64(at.Sub(p.begin)) / 1e3 }

func (p *perfetto) write(e event) {
	if p.err != nil {
		return
	}
	text, err := json.Marshal(e)
	if err != nil {
		p.err = err
		return
	}
	if p.some {
		p.out.WriteByte(',')
	}
	p.some = true
	p.out.WriteByte('\n')
	_, p.err = p.out.Write(text)
}

// add takes an event.
func (p *perfetto) add(e *history.Merged, c history.Change) {
	a := p.peers[e.Who]
	p.stepOn(a, e)
	a.last = e.At
	switch e.Kind {
	case trace.Request, trace.Cancel, trace.Enter, trace.Extend, trace.Exit, trace.Lost, trace.LetGo, trace.Resume:
		p.lock(a, e, c)
	case trace.Receive:
		if e.Sent != nil {
			p.flow(e)
		}
	case trace.Start:
		p.endAll(a, e.At, "when it was killed")
	case trace.Crash, trace.Stop:
		p.endAll(a, e.At, trace.Phrase(&e.Event))
	}
	switch e.Kind {
	case trace.Start, trace.Stop, trace.Crash, trace.Lost, trace.Cancel, trace.Drop, trace.Note, trace.Suspect, trace.LinkDown, trace.LinkUp, trace.Join, trace.Leave:
		p.write(event{Name: trace.Phrase(&e.Event), Category: string(e.Kind), Phase: "i", Scope: "t", Time: p.micros(e.At), PID: a.pid, TID: stepTrack, Args: about(e)})
	}
}

// about is what one reads of an event.
func about(e *history.Merged) map[string]any {
	args := map[string]any{"clock": uint64(e.Clock)}
	if e.Lock != "" {
		args["lock"] = e.Lock
	}
	if e.Reason != "" && e.Kind != trace.Note {
		args["reason"] = e.Reason
	}
	if e.Message != nil {
		args["message"] = e.Message.ID.String()
	}
	return args
}

// stepOn adds an event to the step of its peer, or ends that and begins one.
func (p *perfetto) stepOn(a *actor, e *history.Merged) {
	const together = time.Millisecond // events of a step are no further apart
	st := a.step
	if st == nil || st.clock != uint64(e.Clock) || st.inc != uint64(e.Incarnation) || e.At.Before(st.to) || e.At.Sub(st.to) > together {
		p.endStep(a, e.At)
		st = &step{clock: uint64(e.Clock), inc: uint64(e.Incarnation)}
		a.step = st
		// It is written before the arrows that are tied to it, as their times
		// are the same.
		p.write(event{Name: trace.Phrase(&e.Event), Category: "step", Phase: "B", Time: p.micros(e.At), PID: a.pid, TID: stepTrack, Args: map[string]any{"clock": st.clock}})
	}
	st.to = e.At
	const most = 32 // of what is listed
	if len(st.did) < most {
		st.did = append(st.did, trace.Phrase(&e.Event))
		if e.Reason != "" && e.Kind != trace.Note {
			st.why = append(st.why, e.Reason)
		}
	}
}

// endStep ends a peer's last step; the next begins at next, if there is one.
func (p *perfetto) endStep(a *actor, next time.Time) {
	st := a.step
	if st == nil {
		return
	}
	a.step = nil
	end := st.to.Add(stepLong)
	if !next.IsZero() && next.Before(end) && !next.Before(st.to) {
		end = next
	}
	args := map[string]any{"did": strings.Join(st.did, "\n")}
	if len(st.why) > 0 {
		args["why"] = strings.Join(st.why, "\n")
	}
	p.write(event{Phase: "E", Time: p.micros(end), PID: a.pid, TID: stepTrack, Args: args})
}

// flow draws the arrow of a message that has arrived. One that has not is told
// of by the step that sent it, and by the drop, if there is one.
func (p *perfetto) flow(e *history.Merged) {
	from := p.column[e.Message.From]
	p.arrows++
	name, id := e.Message.Kind, p.arrows
	p.write(event{Name: name, Category: "message", Phase: "s", ID: id, Time: p.micros(e.Sent.At), PID: from + 1, TID: stepTrack})
	p.write(event{Name: name, Category: "message", Phase: "f", Bind: "e", ID: id, Time: p.micros(e.At), PID: e.Who + 1, TID: stepTrack})
}

// lock follows a peer's waiting and holding.
func (p *perfetto) lock(a *actor, e *history.Merged, c history.Change) {
	var h *holding // The event is drawn on this track.
	if how := endOfWait(e.Kind); how != "" {
		h = p.trackOfRequest(a, e.Lock)
		p.endWait(a, h, e.At, how)
		if e.Kind == trace.Request {
			h.waits, h.since = true, e.At
		}
	}
	for _, track := range a.locks[e.Lock] {
		if slices.Contains(c.Left, track.stay) {
			p.endHold(a, track, e.At, endOfStay(e.Kind))
			h = cmp.Or(h, track)
		}
	}
	if c.Began == nil {
		return
	}
	if h == nil || h.stay != nil {
		h = p.track(a, e.Lock, func(h *holding) bool { return h.stay == nil && !h.waits })
	}
	h.stay, h.entered = c.Began, e.At
}

// endOfWait says how an event of this kind ends a wait, or returns "" if it does not.
func endOfWait(k trace.Kind) string {
	switch k {
	case trace.Request:
		return "by another request"
	case trace.Cancel:
		return "it gave up"
	case trace.Enter:
		return "it entered"
	}
	return ""
}

// endOfStay says how an event of this kind has ended a stay.
func endOfStay(k trace.Kind) string {
	switch k {
	case trace.Enter:
		return "by another entry"
	case trace.Extend:
		return "it let others in"
	case trace.Exit:
		return "it left"
	case trace.Lost:
		return "it was lost"
	}
	return "it was let go"
}

// trackOfRequest returns the track on which the peer waits, or else one on which nobody shares the lock.
func (p *perfetto) trackOfRequest(a *actor, lock string) *holding {
	if at := slices.IndexFunc(a.locks[lock], func(h *holding) bool { return h.waits }); at >= 0 {
		return a.locks[lock][at]
	}
	return p.track(a, lock, func(h *holding) bool { return h.stay == nil || h.stay.Share.Whole() })
}

// track returns the first track of a lock that fits, or a new one.
func (p *perfetto) track(a *actor, lock string, fits func(*holding) bool) *holding {
	tracks := a.locks[lock]
	if at := slices.IndexFunc(tracks, fits); at >= 0 {
		return tracks[at]
	}
	h := &holding{tid: stepTrack + 1 + len(a.all)}
	a.locks[lock], a.all = append(tracks, h), append(a.all, h)
	name := fmt.Sprintf("lock %q", lock)
	if len(tracks) > 0 {
		name += fmt.Sprintf(", holder %d", len(tracks)+1)
	}
	p.write(event{Name: "thread_name", Phase: "M", PID: a.pid, TID: h.tid, Args: map[string]any{"name": name}})
	return h
}

func (p *perfetto) endWait(a *actor, h *holding, at time.Time, how string) {
	if h.waits {
		h.waits = false
		p.slice(a, h, "waits", h.since, at, map[string]any{"ended": how})
	}
}

func (p *perfetto) endHold(a *actor, h *holding, at time.Time, how string) {
	if s := h.stay; s != nil {
		h.stay = nil
		name, args := fmt.Sprintf("holds, token %d", s.Token), map[string]any{"ended": how, "token": uint64(s.Token)}
		if !s.Share.Whole() {
			name = fmt.Sprintf("shares, token %d", s.Token)
			args["share"] = trace.Portion(s.Share)
		}
		p.slice(a, h, name, h.entered, at, args)
	}
}

func (p *perfetto) slice(a *actor, h *holding, name string, from, to time.Time, args map[string]any) {
	long := max(p.micros(to)-p.micros(from), 0)
	p.write(event{Name: name, Category: "lock", Phase: "X", Time: p.micros(from), Duration: &long, PID: a.pid, TID: h.tid, Args: args})
}

// endAll ends what is open when a peer does.
func (p *perfetto) endAll(a *actor, at time.Time, how string) {
	for _, h := range a.all {
		p.endWait(a, h, at, how)
		p.endHold(a, h, at, how)
	}
}
