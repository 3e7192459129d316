package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"time"
)

// task is what a process of clients is to do, one after the other.
type task struct {
	Do      string // lock, unlock, try, again, first, many, share, lock all, or unlock all
	Clients []int  // by number in this process; lock, unlock, try, again, first and share have one
	Lock    string
	Locks   int  // many: so many, any of which a client takes; 0: the one lock
	Own     bool // many: a client takes the locks that nobody else takes
	New     bool // many and share: each lock has a name that was not used before
	Callers int  // share: so many use the one client
	Length  time.Duration
}

// outcome is what came of it. Times are by the clock of the machine, which all share.
type outcome struct {
	Err        string
	Start, End int64
	Times      []time.Duration // again: of each pair; first and try: of each call
	Loops      []loop
	Pairs      int // share: of all callers
}

// loop is what a client did that took locks as often as it could.
type loop struct {
	Client  int
	Stays   []stay
	Longest time.Duration // that it waited, also in vain
}

// stay is from the return of Lock to the call of Unlock.
type stay struct{ From, To int64 }

// workerMain is a process of clients: the service's name, the number of the process, how many
// clients, the lease, and what join needs.
func workerMain(args []string) error {
	n, err := numbers(args[1:3])
	if err != nil {
		return err
	}
	ttl, err := time.ParseDuration(args[3])
	if err != nil {
		return err
	}
	s, err := find(args[0])
	if err != nil {
		return err
	}
	out := json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr // what libraries print
	open, err := s.join(args[4:], n[0], ttl)
	var clients []locker
	for i := 0; i < n[1] && err == nil; i++ {
		var c locker
		c, err = open()
		clients = append(clients, c)
	}
	if err != nil {
		return out.Encode(outcome{Err: err.Error()})
	}
	if err := out.Encode(outcome{}); err != nil {
		return err
	}
	for in := json.NewDecoder(os.Stdin); ; {
		var t task
		if in.Decode(&t) != nil {
			return nil // the driver has closed it
		}
		var o outcome
		if err := t.run(clients, n[0], &o); err != nil {
			o.Err = err.Error()
		}
		if err := out.Encode(o); err != nil {
			return err
		}
	}
}

func (t *task) run(clients []locker, process int, o *outcome) error {
	ctx, c := context.Background(), clients[t.Clients[0]]
	o.Start = time.Now().UnixNano()
	defer func() { o.End = time.Now().UnixNano() }()
	switch t.Do {
	case "lock":
		return c.Lock(ctx, t.Lock)
	case "unlock":
		return c.Unlock(t.Lock)
	case "again", "first":
		return t.pairs(c, o)
	case "try":
		return t.tries(c.(trier), o)
	case "many":
		o.Loops = make([]loop, len(t.Clients))
		return t.each(func(i, k int) error { return t.loop(clients[k], process+k*processes, &o.Loops[i]) })
	case "share":
		return t.share(c.(sharer), o)
	case "lock all", "unlock all":
		return t.each(func(i, k int) error { return t.all(clients[k], i) })
	}
	return fmt.Errorf("nobody knows how to %s", t.Do)
}

// share lets the callers of one client take locks as often as they can.
func (t *task) share(c sharer, o *outcome) error {
	callers, done, err := c.Share(t.Callers)
	if err != nil {
		return err
	}
	defer done()

	loops, errs := make([]loop, len(callers)), make([]error, len(callers))
	var all sync.WaitGroup
	for i, caller := range callers {
		all.Go(func() { errs[i] = t.loop(caller, i, &loops[i]) })
	}
	all.Wait()

	o.Pairs = countPairs(loops)
	return errors.Join(errs...)
}

func countPairs(loops []loop) (n int) {
	for _, l := range loops {
		n += len(l.Stays)
	}
	return n
}

// each calls f for all clients of the task at once, with their place in it and their number.
func (t *task) each(f func(i, k int) error) error {
	errs := make([]error, len(t.Clients))
	var all sync.WaitGroup
	for i, k := range t.Clients {
		all.Go(func() { errs[i] = f(i, k) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// all locks or unlocks the part of the locks that belongs to the client at place i.
func (t *task) all(c locker, i int) (err error) {
	for ; i < t.Locks && err == nil; i += len(t.Clients) {
		if lock := t.Lock + strconv.Itoa(i); t.Do == "lock all" {
			err = c.Lock(context.Background(), lock)
		} else {
			err = c.Unlock(lock)
		}
	}
	return err
}

// tries asks for a lock that another client holds, again and again.
func (t *task) tries(c trier, o *outcome) error {
	for end := time.Now().Add(t.Length); time.Now().Before(end); {
		began := time.Now()
		if err := c.Taken(context.Background(), t.Lock); err != nil {
			return err
		}
		o.Times = append(o.Times, time.Since(began))
	}
	return nil
}

// pairs locks and unlocks, one lock again and again or each time another one.
func (t *task) pairs(c locker, o *outcome) error {
	for end := time.Now().Add(t.Length); time.Now().Before(end); {
		lock := t.Lock
		if t.Do == "first" {
			lock += strconv.Itoa(len(o.Times))
		}
		began := time.Now()
		if err := c.Lock(context.Background(), lock); err != nil {
			return err
		}
		locked := time.Since(began)
		if err := c.Unlock(lock); err != nil {
			return err
		}
		if t.Do == "again" {
			locked = time.Since(began)
		}
		o.Times = append(o.Times, locked)
	}
	return nil
}

// loop takes locks as often as it can, and does nothing inside.
func (t *task) loop(c locker, number int, l *loop) error {
	l.Client = number
	end := time.Now().Add(t.Length)
	ctx, cancel := context.WithDeadline(context.Background(), end)
	defer cancel()
	for n := 0; time.Now().Before(end); n++ {
		lock := t.name(number, n)
		asked := time.Now()
		err := c.Lock(ctx, lock)
		in := time.Now()
		l.Longest = max(l.Longest, in.Sub(asked))
		if err != nil && in.Before(end.Add(-10*time.Millisecond)) {
			return err
		}
		if err != nil {
			return nil // its time is over
		}
		l.Stays = append(l.Stays, stay{in.UnixNano(), time.Now().UnixNano()})
		if err := c.Unlock(lock); err != nil {
			return err
		}
	}
	return nil
}

// name returns the lock that a client takes in the nth turn of its loop.
func (t *task) name(client, n int) string {
	switch {
	case t.New:
		return t.Lock + strconv.Itoa(client) + "-" + strconv.Itoa(n)
	case t.Own:
		return t.Lock + strconv.Itoa(client*t.Locks+n%t.Locks)
	case t.Locks > 0:
		return t.Lock + strconv.Itoa(rand.IntN(t.Locks))
	}
	return t.Lock
}
