package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"
)

const (
	processes = 3  // of clients
	contend   = 10 // clients for one lock
	several   = 16 // clients for many locks
	locks     = 64
)

// bench measures services.
type bench struct {
	rounds  int
	length  time.Duration
	results []result
}

// result is what was measured of a service, in each round.
type result struct {
	system
	floor   []float64 // µs
	rested  []float64 // likewise
	figures map[string][]float64
}

// worker is the driver's side of a process of clients.
type worker struct {
	*process
	tasks    *json.Encoder
	outcomes *json.Decoder
}

func (w *worker) begin(t task) error { return w.tasks.Encode(t) }

func (w *worker) end() (outcome, error) {
	var o outcome
	err := w.outcomes.Decode(&o)
	if err == nil && o.Err != "" {
		err = errors.New(o.Err)
	}
	if err != nil {
		err = fmt.Errorf("a process of clients: %w %s", err, w.log)
	}
	return o, err
}

func (w *worker) do(t task) (outcome, error) {
	if err := w.begin(t); err != nil {
		return outcome{}, err
	}
	return w.end()
}

// clients starts the processes, with so many clients in each.
func (s system) clients(at []string, each int, ttl time.Duration) (list []*worker, stop func(), err error) {
	stop = func() {
		for _, w := range list {
			w.stop()
		}
	}
	for i := range processes {
		p, err := startSelf("", append([]string{"worker", s.name, strconv.Itoa(i), strconv.Itoa(each), ttl.String()}, at...)...)
		if err != nil {
			return list, stop, err
		}
		list = append(list, &worker{p, json.NewEncoder(p.in), json.NewDecoder(p.out)})
	}
	for _, w := range list {
		if _, err := w.end(); err != nil {
			return list, stop, err
		}
	}
	return list, stop, nil
}

// measure runs all scenarios.
func (b *bench) measure(s system) error {
	dir, err := os.MkdirTemp("", "rivals")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	list, at, err := s.serve(dir)
	defer list.stop()
	if err != nil {
		return err
	}
	f, err := startFloor()
	if err != nil {
		return err
	}
	defer f.stop()
	r := result{system: s, figures: map[string][]float64{}}
	workers, stop, err := s.clients(at, (several+processes-1)/processes, 0)
	defer stop()
	if err != nil {
		return err
	}
	for end := time.Now().Add(max(s.warm, b.length)); time.Now().Before(end); {
		if _, err := b.many(workers, task{Lock: "warm", Locks: locks}, several); err != nil {
			return err
		}
	}
	for round := range b.rounds {
		fmt.Fprintf(os.Stderr, "%s, round %d\n", s.name, round+1)
		unit, err := f.roundTrip()
		if err != nil {
			return err
		}
		rested, err := f.restedTrip()
		if err != nil {
			return err
		}
		r.floor, r.rested = append(r.floor, micro(unit)), append(r.rested, micro(rested))
		if err := b.round(&r, workers, strconv.Itoa(round), float64(unit), float64(rested)); err != nil {
			return err
		}
	}
	stop()
	for range b.rounds {
		if err := r.crash(at); err != nil {
			return err
		}
	}
	b.results = append(b.results, r)
	return nil
}

func (r *result) add(figure string, x float64) { r.figures[figure] = append(r.figures[figure], x) }

// round measures all but the crash. Unit is a round trip, and rested one after a rest.
func (b *bench) round(r *result, workers []*worker, name string, unit, rested float64) error {
	for figure, do := range map[string]string{firstLock: "first", lockAgain: "again"} {
		o, err := workers[0].do(task{Do: do, Clients: []int{0}, Lock: do + name + "-", Length: b.length})
		if err != nil {
			return fmt.Errorf("%s: %w", figure, err)
		}
		r.add(figure, float64(quantile(o.Times, 0.5))/unit)
	}
	times, err := b.handOver(workers, "hand-over"+name)
	if err != nil {
		return err
	}
	r.add(handOver, float64(quantile(times, 0.5))/unit)
	r.add(handRested, float64(quantile(times, 0.5))/rested)
	r.add(handMicro, micro(quantile(times, 0.5)))
	loops, err := b.many(workers, task{Lock: "contended" + name}, contend)
	if err != nil {
		return err
	}
	c, err := judge(loops)
	if err != nil {
		return err
	}
	r.add(handOvers, float64(c.handOvers)/b.length.Seconds())
	r.add(fairness, c.jain)
	r.add(longestWait, float64(c.longest)/float64(time.Millisecond))
	for figure, t := range map[string]task{
		ownLocks:    {Lock: "own" + name + "-", Locks: locks / several, Own: true},
		randomLocks: {Lock: "random" + name + "-", Locks: locks},
	} {
		loops, err := b.many(workers, t, several)
		if err != nil {
			return err
		}
		pairs := 0
		for _, l := range loops {
			pairs += len(l.Stays)
		}
		r.add(figure, float64(pairs)/b.length.Seconds())
	}
	return nil
}

// restMin is how long a waiter has waited at least when the holder unlocks, and restMin + 10 ms at
// most.
const restMin = 10 * time.Millisecond

// handOver passes a lock to and fro between two processes.
func (b *bench) handOver(workers []*worker, lock string) ([]time.Duration, error) {
	take, leave := task{Do: "lock", Clients: []int{0}, Lock: lock}, task{Do: "unlock", Clients: []int{0}, Lock: lock}
	if _, err := workers[0].do(take); err != nil {
		return nil, err
	}
	var times []time.Duration
	holder, waiter := workers[0], workers[1]
	for end := time.Now().Add(b.length); time.Now().Before(end); holder, waiter = waiter, holder {
		if err := waiter.begin(take); err != nil {
			return nil, err
		}
		time.Sleep(restMin + time.Duration(len(times)%11)*time.Millisecond)
		left, err := holder.do(leave)
		if err != nil {
			return nil, err
		}
		entered, err := waiter.end()
		if err != nil {
			return nil, err
		}
		if entered.End < left.Start {
			return nil, errors.New("two were inside")
		}
		times = append(times, time.Duration(entered.End-left.Start))
	}
	_, err := holder.do(leave)
	return times, err
}

// many has clients take locks as often as they can.
func (b *bench) many(workers []*worker, t task, clients int) ([]loop, error) {
	t.Do, t.Length = "many", b.length
	for i, w := range workers {
		t.Clients = nil
		for k := i; k < clients; k += processes {
			t.Clients = append(t.Clients, k/processes)
		}
		if err := w.begin(t); err != nil {
			return nil, err
		}
	}
	var loops []loop
	for _, w := range workers {
		o, err := w.end()
		if err != nil {
			return nil, err
		}
		loops = append(loops, o.Loops...)
	}
	return loops, nil
}

// crash kills the process of a holder whose lease is 2 s, and times who waits.
func (r *result) crash(at []string) error {
	const ttl, limit = 2 * time.Second, 20 * time.Second
	workers, stop, err := r.clients(at, 1, ttl)
	defer stop()
	if err != nil {
		return err
	}
	take := task{Do: "lock", Clients: []int{0}, Lock: "crash" + strconv.Itoa(len(r.figures[crashed]))}
	if _, err := workers[0].do(take); err != nil {
		return err
	}
	if err := workers[1].begin(take); err != nil {
		return err
	}
	time.Sleep(500 * time.Millisecond)
	killed := time.Now()
	workers[0].cmd.Process.Kill()
	late := time.AfterFunc(limit, func() { workers[1].cmd.Process.Kill() })
	defer late.Stop()
	o, err := workers[1].end()
	if err != nil {
		return fmt.Errorf("%s after a holder was killed: %w", limit, err)
	}
	r.add(crashed, float64(o.End-killed.UnixNano())/float64(time.Second))
	_, err = workers[1].do(task{Do: "unlock", Clients: []int{0}, Lock: take.Lock})
	return err
}

// contention is how clients shared one lock.
type contention struct {
	handOvers int // entries of another client than the one before
	jain      float64
	longest   time.Duration
}

// judge wants one at a time inside.
func judge(loops []loop) (contention, error) {
	type entry struct {
		stay
		client int
	}
	var c contention
	var all []entry
	var sum, squares float64
	for _, l := range loops {
		for _, s := range l.Stays {
			all = append(all, entry{s, l.Client})
		}
		n := float64(len(l.Stays))
		sum, squares = sum+n, squares+n*n
		c.longest = max(c.longest, l.Longest)
	}
	if squares > 0 {
		c.jain = sum * sum / (squares * float64(len(loops)))
	}
	slices.SortFunc(all, func(a, b entry) int { return cmp.Compare(a.From, b.From) })
	for i := 1; i < len(all); i++ {
		if all[i].From < all[i-1].To {
			return c, fmt.Errorf("clients %d and %d were inside at the same time", all[i-1].client, all[i].client)
		}
		if all[i].client != all[i-1].client {
			c.handOvers++
		}
	}
	return c, nil
}
