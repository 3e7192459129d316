package lease

import (
	"container/heap"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/sys/clock"
)

// The guard's timer is set for no less than minWait, which the margin allows. It is set
// for no more than maxWait, because timers stand still while the machine sleeps.
const (
	minWait = algo.Duration(time.Millisecond)
	maxWait = algo.Duration(time.Second)
)

// Guard ends leases in time, with one timer for all of them. It has a mutex of its own
// and does no I/O, so contexts end even while its owner waits for a disk or a socket. The
// owner may call the guard and its leases with its own mutex held.
type Guard struct {
	clock func() algo.Instant
	wake  chan<- struct{}

	mu      sync.Mutex
	alarms  alarms
	expired []Hold
	timer   *time.Timer
	armed   algo.Instant // The timer fires by then. It is Never while the timer is not set.
}

// NewGuard returns a guard that reads the given clock. When Expired has something to
// return, the guard sends on wake if there is room.
func NewGuard(clock func() algo.Instant, wake chan<- struct{}) *Guard {
	g := &Guard{clock: clock, wake: wake, armed: algo.Never}
	g.timer = time.AfterFunc(time.Hour, g.ring)
	g.timer.Stop()
	return g
}

// Init makes l the running lease of a hold, without a deadline until Extend sets one.
//
// If news is not nil, it is called when the holder is asked for the lock, and when the lease
// ends with a cause other than context.Canceled. It must not block or call back.
func (g *Guard) Init(l *Lease, hold Hold, news func()) {
	*l = Lease{guard: g, hold: hold, news: news, deadline: algo.Never}
}

// Expired returns the holds whose deadlines have passed by now, each of them once.
func (g *Guard) Expired(now algo.Instant) []Hold {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.advance(now)
	expired := g.expired
	g.expired = nil
	return expired
}

// lockNow locks the mutex and brings all leases up to the present, which it returns.
func (g *Guard) lockNow() algo.Instant {
	g.mu.Lock()
	now := g.clock()
	g.advance(now)
	return now
}

// advance makes the changes of state that are due.
func (g *Guard) advance(now algo.Instant) {
	for len(g.alarms) > 0 && g.alarms[0].alarm <= now {
		l := g.alarms[0]
		if l.cause == nil && l.ends > now { // It was extended since.
			g.schedule(l, l.ends)
			continue
		}
		if l.cause == nil {
			l.end(l.hold.NotRenewed(now))
			continue
		}
		g.remove(l)
		g.expired = append(g.expired, l.hold)
		select {
		case g.wake <- struct{}{}:
		default:
		}
	}
}

// arm sets the timer if an alarm is due before it would fire. A timer that fires too
// early is set again, so a quick series of holds does not touch it.
func (g *Guard) arm(now algo.Instant) {
	if len(g.alarms) == 0 {
		return
	}
	next := min(g.alarms[0].alarm, now.Add(maxWait))
	if next >= g.armed {
		return
	}
	g.armed = next
	wait := max(next.Sub(g.clock()), minWait) // The caller may have read now long ago.
	g.timer.Reset(clock.Timer(time.Duration(wait)))
}

func (g *Guard) ring() {
	now := g.lockNow()
	defer g.mu.Unlock()
	g.armed = algo.Never
	g.arm(now)
}

func (g *Guard) schedule(l *Lease, alarm algo.Instant) {
	l.alarm = alarm
	if l.place == 0 {
		heap.Push(&g.alarms, l)
	} else {
		heap.Fix(&g.alarms, l.place-1)
	}
}

func (g *Guard) remove(l *Lease) {
	if l.place > 0 {
		heap.Remove(&g.alarms, l.place-1)
	}
}

// alarms is a heap of the leases that have a deadline, with the earliest alarm first.
type alarms []*Lease

func (a alarms) Len() int           { return len(a) }
func (a alarms) Less(i, j int) bool { return a[i].alarm < a[j].alarm }
func (a alarms) Swap(i, j int) {
	a[i], a[j] = a[j], a[i]
	a[i].place, a[j].place = i+1, j+1
}

// Push implements heap.Interface.
func (a *alarms) Push(x any) {
	l := x.(*Lease)
	*a = append(*a, l)
	l.place = len(*a)
}

// Pop implements heap.Interface.
func (a *alarms) Pop() any {
	last := len(*a) - 1
	l := (*a)[last]
	(*a)[last] = nil
	*a = (*a)[:last]
	l.place = 0
	return l
}
