package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/conchlock/conch"
	remote "github.com/conchlock/conch/client"
)

// travelers are programs that outlive all peers, and know the sockets of all. They keep their
// locks for longer than a lease, so the faults of the peers make their holds move.
type travelers struct {
	began time.Time
	mu    sync.Mutex
	trips map[string][]trip   // by lock
	noted map[string][]heldOp // by lock
}

// trip is a time in which a traveler believed in its hold. A downgrade begins a new one.
type trip struct {
	token    conch.Token
	shared   bool
	from, to time.Duration
	lost     bool
}

// serviceSocket returns where a peer serves programs.
func serviceSocket(dir, peer string) string { return filepath.Join(dir, peer+".sock") }

// serviceAddrs lists the sockets of all peers, in a random order.
func (a *arena) serviceAddrs(random *rand.Rand) string {
	var addrs []string
	for _, i := range random.Perm(len(a.peers)) {
		addrs = append(addrs, "unix:"+serviceSocket(a.dir, a.peers[i].name))
	}
	return strings.Join(addrs, ",")
}

// travel starts one lock for each peer, and three travelers for each lock. The function that it
// returns waits for their end.
func (a *arena) travel() (stop func()) {
	a.travelers = &travelers{began: time.Now(), trips: make(map[string][]trip), noted: make(map[string][]heldOp)}
	ctx, cancel := context.WithCancel(a.t.Context())
	var all sync.WaitGroup
	for n := range 3 * len(a.peers) {
		random, lock := rand.New(rand.NewPCG(a.seed, uint64(9000+n))), fmt.Sprint("road ", n/3)
		all.Go(func() {
			for pause(ctx, thinks) {
				c, err := remote.New(remote.Config{Addr: a.serviceAddrs(random)})
				if err != nil {
					a.t.Error(err)
					return
				}
				a.travelers.hold(ctx, c.RWMutex(lock), n, random)
				_ = c.Close()
			}
		})
	}
	return func() {
		cancel()
		all.Wait()
	}
}

// hold takes a lock once: as a reader, as a writer, or as a writer that becomes a reader.
func (v *travelers) hold(ctx context.Context, m *conch.RWMutex, who int, random *rand.Rand) {
	take, shared := m.Lock, random.IntN(3) == 0
	if shared {
		take = m.RLock
	}
	hold, err := take(ctx)
	if err != nil {
		return
	}
	defer func() { _ = hold.Unlock() }()
	for {
		t := trip{token: hold.Token(), shared: shared, from: time.Since(v.began)}
		for range 1 + random.IntN(30) {
			now := time.Since(v.began)
			if t.lost = hold.Context().Err() != nil; t.lost || !pause(ctx, ttl/10) {
				break
			}
			t.to = now
			v.useNote(hold, m.Name(), heldOp{noteOp{peer: who, set: !shared && random.IntN(2) == 0}, uint64(t.token), shared})
		}
		v.mu.Lock()
		v.trips[m.Name()] = append(v.trips[m.Name()], t)
		v.mu.Unlock()
		if shared || random.IntN(2) == 0 || hold.Downgrade() != nil {
			return
		}
		shared = true
	}
}

// useNote sets or reads the note, and records what it has seen.
func (v *travelers) useNote(hold *conch.Hold, lock string, o heldOp) {
	o.call = int64(time.Since(v.began))
	var err error
	note := fmt.Append(nil, hold.Token(), " ", o.call)
	if o.set {
		err = hold.SetNote(hold.Context(), note)
	} else if note, err = hold.Note(hold.Context()); err != nil {
		return
	}
	if o.note, o.ret = string(note), int64(time.Since(v.began)); err != nil {
		o.ret = forever
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.noted[lock] = append(v.noted[lock], o)
}

// judgeTravelers demands that a writer believed in its hold only after all holds with smaller
// tokens and before all with larger ones, and that each note behaved as a register.
func (a *arena) judgeTravelers() {
	wrong, count, lost := complaints{a: a}, 0, 0
	for lock, trips := range a.travelers.trips {
		trips = slices.DeleteFunc(trips, func(t trip) bool { return t.to == 0 })
		for _, t := range trips {
			if count++; t.lost {
				lost++
			}
			for _, later := range trips {
				if t.token < later.token && (!t.shared || !later.shared) && later.from < t.to {
					wrong.add("%s: %+v began before the end of %+v", lock, later, t)
				}
			}
		}
		if got := isSharedRegister(a.travelers.noted[lock], time.Minute); got != porcupine.Ok {
			wrong.add("%s: whether the operations on its note fit a register: %s", lock, got)
			_ = os.WriteFile(filepath.Join(a.dir, lock+".notes"), fmt.Appendf(nil, "%+v", a.travelers.noted[lock]), 0o600)
		}
	}
	wrong.end()
	if a.t.Logf("travelers made %d trips, and lost their holds in %d", count, lost); count == 0 {
		a.t.Error("no traveler has held a lock")
	}
}
