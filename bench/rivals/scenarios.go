package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	processes  = 3  // of clients
	perProcess = 10 // Fewer sessions of Conch could not hold heldLocks.
	contend    = 10 // clients for one lock
	several    = 16 // clients for many locks
	locks      = 64
)

// one is a task for the first client of a process.
func one(do, lock string) task { return task{Do: do, Clients: []int{0}, Lock: lock} }

// repeat times a task. The site changes from round to round, since the site of a service's
// leader is faster than the others.
func (b *bench) repeat(c *cluster, round int, figure string, t task) error {
	t.Length = b.length
	o, err := c.workers[round%processes].do(t)
	if err != nil {
		return fmt.Errorf("%s: %w", figure, err)
	}
	c.add(figure, float64(quantile(o.Times, 0.5)))
	return nil
}

func (b *bench) first(c *cluster, round int) error {
	return b.repeat(c, round, firstLock, one("first", fmt.Sprint("first", round, "-")))
}

func (b *bench) again(c *cluster, round int) error {
	return b.repeat(c, round, lockAgain, one("again", fmt.Sprint("again", round)))
}

// try asks for a lock that another site holds.
func (b *bench) try(c *cluster, round int) error {
	if c.noTry {
		return nil
	}
	holder, lock := c.workers[(round+1)%processes], fmt.Sprint("try", round)
	if _, err := holder.do(one("lock", lock)); err != nil {
		return err
	}
	if err := b.repeat(c, round, tryTaken, one("try", lock)); err != nil {
		return err
	}
	_, err := holder.do(one("unlock", lock))
	return err
}

func (b *bench) brief(c *cluster, round int) error {
	return b.handOver(c, round, handBrief, 10*time.Millisecond)
}

// rested lets the waiter wait until its service has nothing left to do for it.
func (b *bench) rested(c *cluster, round int) error {
	return b.handOver(c, round, handRested, 175*time.Millisecond+5*c.network.trip)
}

// handOver passes a lock to and fro between two sites. The holder unlocks when the waiter has
// waited for the given time, and up to 10 ms more.
func (b *bench) handOver(c *cluster, round int, figure string, wait time.Duration) error {
	lock := fmt.Sprint("hand-over", round, "-", wait.Milliseconds())
	take, leave := one("lock", lock), one("unlock", lock)
	holder, waiter := c.workers[round%processes], c.workers[(round+1)%processes]
	if _, err := holder.do(take); err != nil {
		return err
	}
	var times []time.Duration
	for end := time.Now().Add(b.length); time.Now().Before(end) || len(times) < 5; holder, waiter = waiter, holder {
		if err := waiter.begin(take); err != nil {
			return err
		}
		time.Sleep(wait + time.Duration(len(times)%11)*time.Millisecond)
		left, err := holder.do(leave)
		if err != nil {
			return err
		}
		entered, err := waiter.end()
		if err != nil {
			return err
		}
		if entered.End < left.Start {
			return errors.New("two clients held the lock at the same time")
		}
		times = append(times, time.Duration(entered.End-left.Start))
	}
	c.add(figure, float64(quantile(times, 0.5)))
	_, err := holder.do(leave)
	return err
}

// contended has several clients take one lock as often as they can.
func (b *bench) contended(c *cluster, round int) error {
	loops, err := b.many(c, task{Lock: fmt.Sprint("contended", round)}, contend)
	if err != nil {
		return err
	}
	shared, err := judge(loops)
	c.add(handOvers, float64(shared.handOvers)/b.length.Seconds())
	c.add(fairness, shared.jain)
	c.add(longestWait, float64(shared.longest)/float64(time.Millisecond))
	return err
}

// spread has several clients take many locks as often as they can.
func (b *bench) spread(c *cluster, round int) error {
	for figure, t := range map[string]task{
		ownLocks:    {Lock: fmt.Sprint("own", round, "-"), Locks: locks / several, Own: true},
		newLocks:    {Lock: fmt.Sprint("new", round, "-"), New: true},
		randomLocks: {Lock: fmt.Sprint("random", round, "-"), Locks: locks},
	} {
		loops, err := b.many(c, t, several)
		if err != nil {
			return err
		}
		c.add(figure, float64(countPairs(loops))/b.length.Seconds())
	}
	return nil
}

// shared has several callers in one process take new locks through one client, as a service does.
func (b *bench) shared(c *cluster, round int) error {
	if c.noShare {
		return nil
	}
	t := one("share", fmt.Sprint("shared", round, "-"))
	t.Callers, t.New, t.Length = several, true, b.length
	o, err := c.workers[round%processes].do(t)
	if err != nil {
		return fmt.Errorf("%s: %w", sharedLocks, err)
	}
	c.add(sharedLocks, float64(o.Pairs)/b.length.Seconds())
	return nil
}

// many has clients take locks as often as they can.
func (b *bench) many(c *cluster, t task, clients int) ([]loop, error) {
	if err := c.beginLoops(t, clients, b.length); err != nil {
		return nil, err
	}
	return c.endLoops()
}

// beginLoops spreads the clients evenly over the sites, and starts their loops.
func (c *cluster) beginLoops(t task, clients int, length time.Duration) error {
	t.Do, t.Length = "many", length
	for i, w := range c.workers {
		t.Clients = nil
		for k := i; k < clients; k += processes {
			t.Clients = append(t.Clients, k/processes)
		}
		if err := w.begin(t); err != nil {
			return err
		}
	}
	return nil
}

// endLoops waits until the time of the loops is over.
func (c *cluster) endLoops() ([]loop, error) {
	var loops []loop
	for _, w := range c.workers {
		o, err := w.end()
		if err != nil {
			return nil, err
		}
		loops = append(loops, o.Loops...)
	}
	return loops, nil
}

// crash kills the process of a holder whose lease is 2 s, and times the waiter.
func (b *bench) crash(c *cluster, _ int) error {
	const ttl, limit = 2 * time.Second, 20 * time.Second
	if c.longLease {
		return nil
	}
	for round := range b.rounds {
		if err := c.connect(1, ttl); err != nil {
			return err
		}
		holder, waiter, take := c.workers[0], c.workers[1], one("lock", fmt.Sprint("crash", round))
		if _, err := holder.do(take); err != nil {
			return err
		}
		if err := waiter.begin(take); err != nil {
			return err
		}
		time.Sleep(500 * time.Millisecond)
		killed := time.Now()
		_ = holder.cmd.Process.Kill()
		late := time.AfterFunc(limit, func() { _ = waiter.cmd.Process.Kill() })
		o, err := waiter.end()
		late.Stop()
		if err != nil {
			return fmt.Errorf("%s after a holder was killed: %w", limit, err)
		}
		c.add(crashed, float64(o.End-killed.UnixNano())/float64(time.Second))
		if _, err := waiter.do(one("unlock", take.Lock)); err != nil {
			return err
		}
	}
	return nil
}

// contention is how clients shared one lock.
type contention struct {
	handOvers int // entries of another client than the one before
	jain      float64
	longest   time.Duration
}

var errOverlap = errors.New("were inside at the same time")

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
			return c, fmt.Errorf("clients %d and %d %w", all[i-1].client, all[i].client, errOverlap)
		}
		if all[i].client != all[i-1].client {
			c.handOvers++
		}
	}
	return c, nil
}
