package holdlog

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// If a question covers a hold of a kind that is recorded, the answer lists that hold, or has a gap at its time.
// The logs, their files and the merging are real. A model takes the place of the nodes, so that each peer can have
// a wall clock of its own.
func TestEachHoldIsListedOrInAGap(t *testing.T) {
	var seeds []uint64
	for seed := range longtest.Rounds[uint64](32, 640, 6400) {
		seeds = append(seeds, seed)
	}
	for _, seed := range []uint64{94, 596, 2775, 4551} { // In these, wrong clocks meet moved holds and a reservation.
		if !slices.Contains(seeds, seed) {
			seeds = append(seeds, seed)
		}
	}

	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed)
				defer w.close()
				for i := range 200 {
					w.step()
					if i%50 == 49 {
						w.askQuestions()
					}
				}
				w.heal()
				w.askQuestions()
			})
		})
	}
}

// memory is a Files whose contents a test may change while no log uses them.
type memory struct {
	mu    sync.Mutex
	texts map[string][]byte
}

func (m *memory) Read(name string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.texts[name]), nil
}

func (m *memory) Size(name string) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.texts[name]), nil
}

func (m *memory) Append(name string, text []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.texts[name] = append(m.texts[name], text...)
	return nil
}

func (m *memory) Rename(from, to string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.texts[to], m.texts[from] = m.texts[from], nil
	return nil
}

func (m *memory) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.texts, name)
	return nil
}

// modelPeer is a peer of a world.
type modelPeer struct {
	cfg   Config
	files memory
	log   *Log         // nil while the peer is down
	wrong atomic.Int64 // by how much its wall clock is ahead
	full  atomic.Bool
}

// modelHold is what has really happened to a hold, in true time.
type modelHold struct {
	lock, kind  string
	token, move uint64
	start, end  time.Time // end is zero while it lasts
	since       time.Time // the start that a reservation or a ticket carries, by the clock of the first peer
	at          *modelPeer
	peers       []string // all that had to record something about it
	isCommand   bool
	logged      int // 1 after a routine start, 2 after a lasting one
	isRecorded  bool
}

// world is a cluster with holds and faults. The bits of its seed say which faults it has.
type world struct {
	*testing.T
	*rand.Rand
	crashes, rotations, clocks, damage, fullDisks bool

	began time.Time
	asker *Log // of a further peer, which has neither holds nor faults
	peers []*modelPeer
	holds []*modelHold
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{T: t, Rand: rand.New(rand.NewPCG(seed, 0))}
	w.crashes, w.rotations, w.clocks, w.damage, w.fullDisks = seed&1 != 0, seed&2 != 0, seed&4 != 0, seed&8 != 0, seed&16 != 0
	for _, name := range []string{"a", "b", "c"} {
		p := &modelPeer{files: memory{texts: make(map[string][]byte)}}
		p.cfg = Config{
			Files: &p.files, Owner: Owner{Peer: name}, Clock: steadyClock(), First: true,
			Free: func() (uint64, bool) { return 0, p.full.Load() },
			Now:  func() time.Time { return time.Now().Add(time.Duration(p.wrong.Load())) },
		}
		if w.rotations {
			p.cfg.fileSize = 1500
		}

		// A first run with the right time lets the files show that a later one had a wrong clock.
		w.start(p)
		w.stop(p, true)
		w.start(p)
		w.peers = append(w.peers, p)
	}
	w.asker = Open(Config{Files: &memory{texts: make(map[string][]byte)}, Owner: Owner{Peer: "asker"}, Now: time.Now, Clock: steadyClock(), First: true})
	time.Sleep(time.Second)
	w.began = time.Now()
	return w
}

func pick[T any](w *world, list ...T) T { return list[w.IntN(len(list))] }

func (w *world) lasting() []*modelHold {
	return slices.DeleteFunc(slices.Clone(w.holds), func(h *modelHold) bool { return !h.end.IsZero() })
}

// step lets some time pass, and then lets one thing happen at one peer.
func (w *world) step() {
	w.pass(pick(w, time.Second, 3*time.Second, 8*time.Second, 20*time.Second, 3*time.Minute))
	p, lasting := pick(w, w.peers...), w.lasting()
	switch n := w.IntN(20); {
	case p.log == nil:
		w.whileDown(p)
	case n < 7:
		w.begin(p)
	case n < 13 && len(lasting) > 0:
		w.finish(pick(w, lasting...), p)
	case n < 15 && len(lasting) > 0:
		w.moveTo(pick(w, lasting...), p)
	case n == 15:
		w.stop(p, true)
	case n == 16 && w.crashes:
		w.stop(p, false)
	case n == 17 && w.fullDisks:
		p.full.Store(!p.full.Load() && w.IntN(2) == 0)
	case n > 17 && w.clocks:
		w.setClock(p)
	}
	synctest.Wait()
}

// pass lets time pass, and does what a node does every few seconds.
func (w *world) pass(d time.Duration) {
	time.Sleep(d)
	for _, p := range w.peers {
		p.log.CheckClock()
	}
	for _, h := range w.lasting() {
		switch age := time.Since(h.start); {
		case h.kind == Reservation:
		case age >= RoutineLength:
			h.logStart(2)
		case age >= MinLength:
			h.logStart(1)
		}
	}
	synctest.Wait()
}

// setClock makes a wrong clock right, and a right one wrong by more than the life of the world.
func (w *world) setClock(p *modelPeer) {
	if p.wrong.Swap(0) == 0 {
		p.wrong.Store(int64(pick(w, -72*time.Hour, 72*time.Hour)))
	}
}

func (w *world) whileDown(p *modelPeer) {
	if w.clocks && w.IntN(2) == 0 {
		w.setClock(p)
	}
	if text := p.files.texts[pick(w, allFiles()...)]; w.damage && len(text) > 0 && w.IntN(2) == 0 {
		text[w.IntN(len(text))] ^= 1 << w.IntN(8)
	}
	w.start(p)
}

func (w *world) start(p *modelPeer) {
	p.cfg.Run++
	p.log = Open(p.cfg)
	p.cfg.First = false
	synctest.Wait()
}

// stop ends a run. Each hold of the peer moves to another, or is lost.
func (w *world) stop(p *modelPeer, orderly bool) {
	// A clock that is set between two runs leaves no trace, unless the files still have the run before those.
	if w.rotations || w.damage || w.fullDisks {
		p.full.Store(p.full.Load() && p.wrong.Load() == 0)
		p.wrong.Store(0)
		w.pass(2 * time.Second)
	}

	for _, h := range w.lasting() {
		if h.at != p || h.kind == Reservation {
			continue
		}
		if orderly {
			p.log.Add(h.entry(LetGo))
		}
		h.isRecorded, h.end = true, time.Now()
		if to := pick(w, w.peers...); to != p && to.log != nil {
			h.resume(to)
		}
	}
	synctest.Wait()
	p.log.Close(orderly)
	p.log = nil
}

func (w *world) begin(p *modelPeer) {
	h := &modelHold{
		lock: pick(w, "app", "shop/1", "shop/10", "shop/<2>", "caf\u00e9", "x", "y"),
		kind: pick(w, "lock", "leader", "reader", "1/3", "lock, then reader", Step, Reservation),
		at:   p, peers: []string{p.cfg.Owner.Peer}, token: uint64(len(w.holds) + 1), start: time.Now(), since: p.cfg.Now(),
		isCommand: w.IntN(2) == 0,
	}
	conflicts := func(o *modelHold) bool { return o.lock == h.lock && (excludes(o.kind) || excludes(h.kind)) }
	if slices.ContainsFunc(w.lasting(), conflicts) {
		return
	}

	w.holds = append(w.holds, h)
	switch {
	case h.kind == "leader":
		h.logStart(2)
	case h.kind == Reservation || h.isCommand:
		h.logStart(1)
	}
}

// finish ends a hold. The end of a reservation goes through p.
func (w *world) finish(h *modelHold, p *modelPeer) {
	if h.kind == Reservation {
		if p.full.Load() { // If a crash loses its end, and its start was deleted too, no peer knows when it began.
			return
		}
		h.at, h.peers = p, append(h.peers, p.cfg.Owner.Peer)
	}

	e := h.entry(pick(w, Released, Released, Lost, Forced))
	h.end = time.Now()
	e.Routine = e.Event == Released && h.logged < 2 && h.end.Sub(h.start) < RoutineLength
	if h.logged > 0 || e.Event != Released {
		h.isRecorded = true
		h.at.log.Add(e)
	}
}

func (w *world) moveTo(h *modelHold, p *modelPeer) {
	if h.kind != Reservation {
		h.at.log.Add(h.entry(LetGo))
		h.resume(p)
	}
}

func (h *modelHold) resume(p *modelPeer) {
	h.at, h.peers, h.end, h.logged = p, append(h.peers, p.cfg.Owner.Peer), time.Time{}, 0
	h.move++
	h.since = earliest(h.since, p.cfg.Now())
	h.logStart(2)
}

func (h *modelHold) logStart(state int) {
	if h.logged < state {
		e := h.entry(Held)
		e.Routine, h.logged, h.isRecorded = state == 1, state, true
		h.at.log.Add(e)
	}
}

func (h *modelHold) entry(event Event) Entry {
	now := h.at.cfg.Now()
	e := Entry{At: now, Event: event, Lock: h.lock, Token: h.token, Move: h.move, Kind: h.kind, Since: now.Add(-time.Since(h.start))}
	if h.kind == Reservation || h.move > 0 {
		e.Since = h.since
	}
	return e
}

// heal ends all faults, so that no gap covers all times.
func (w *world) heal() {
	for _, p := range w.peers {
		p.wrong.Store(0)
		p.full.Store(false)
		if p.log == nil {
			w.start(p)
		}
	}
	w.pass(time.Minute)
}

func (w *world) close() {
	w.asker.Close(true)
	for _, p := range w.peers {
		if p.log != nil {
			p.log.Close(true)
		}
	}
}

func (w *world) look(context.Context, string) (view.View, error) {
	v := view.View{Peer: "a", At: time.Now()}
	for _, h := range w.lasting() {
		holder := view.Holder{Peer: h.at.cfg.Owner.Peer, Token: h.token, Since: h.start, Leads: h.kind == "leader"}
		v.Locks = append(v.Locks, view.Lock{Name: h.lock, Holder: &holder})
	}
	return v, nil
}

// ask puts a question to all peers.
func (w *world) ask(q view.HoldsQuery) view.Holds {
	var peers []Peer
	logs := make(map[algo.PeerName]*Log)
	for _, p := range w.peers {
		name := algo.PeerName(p.cfg.Owner.Peer)
		peers, logs[name] = append(peers, Peer{Name: name, Down: p.log == nil}), p.log
	}
	remote := func(ctx context.Context, peer algo.PeerName, q view.HoldsQuery, tell func(Answer) bool) error {
		answer, err := logs[peer].Read(ctx, q)
		tell(answer)
		return err
	}

	c := Cluster{Self: "asker", Log: w.asker, Remote: remote, Look: w.look, Peers: func() []Peer { return peers }}
	past, err := c.Holds(w.Context(), q, func(string) bool { return true })
	if err != nil {
		w.Fatal(err)
	}
	return past
}

func (w *world) askQuestions() {
	for range 8 {
		q := pick(w, view.HoldsQuery{}, view.HoldsQuery{Lock: pick(w, w.holds...).lock}, view.HoldsQuery{Prefix: "shop/"}, view.HoldsQuery{Leaders: true})
		q.Since = w.began.Add(time.Duration(w.Int64N(int64(time.Since(w.began)))))
		q.Until = pick(w, time.Time{}, q.Since, q.Since.Add(time.Minute), q.Since.Add(time.Hour))

		past := w.ask(q)
		for _, h := range w.holds {
			if h.isCoveredBy(&q) && !h.isListedIn(&past) && !h.isInAGap(&past, &q) {
				w.Fatalf("the answer to %+v hides %+v\ngaps: %+v", q, *h, past.Gaps)
			}
		}

		// Gaps must not replace answers.
		hasFaults := w.crashes || w.rotations || w.clocks || w.damage || w.fullDisks
		for _, g := range past.Gaps {
			if !hasFaults && g.Reason != errSilent.Error() {
				w.Fatalf("without a fault, the answer to %+v has the gap %+v", q, g)
			}
		}
	}
}

func (h *modelHold) isCoveredBy(q *view.HoldsQuery) bool {
	isNamed := (q.Lock == "" || q.Lock == h.lock) && strings.HasPrefix(h.lock, q.Prefix)
	isWanted := !q.Leaders || h.kind == "leader"
	return h.isRecorded && isNamed && isWanted && overlaps(q, h.start, h.end)
}

func (h *modelHold) isListedIn(past *view.Holds) bool {
	return slices.ContainsFunc(past.Holds, func(o view.Hold) bool { return o.Lock == h.lock && o.Token == h.token })
}

// isInAGap reports whether a gap of one of the hold's peers meets the hold within the time of a question.
func (h *modelHold) isInAGap(past *view.Holds, q *view.HoldsQuery) bool {
	both := view.HoldsQuery{Since: latest(q.Since, h.start), Until: q.Until}
	if !h.end.IsZero() && (q.Until.IsZero() || h.end.Before(q.Until)) {
		both.Until = h.end
	}
	isOwn := func(peer string) bool { return slices.Contains(h.peers, peer) }
	return slices.ContainsFunc(past.Gaps, func(g view.Gap) bool { return slices.ContainsFunc(g.Peers, isOwn) && overlaps(&both, g.From, g.To) })
}
