package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch"
	remote "github.com/conchlock/conch/client"
	"github.com/conchlock/conch/view"
)

// operators are two programs that change the configuration all the time, whatever fault is going
// on. One keeps three to five of the peers voting, and the other changes the TTL.
type operators struct {
	*arena
	clients []*remote.Client // one for each peer

	mu    sync.Mutex
	steps map[view.StepAction]int // those that were done
}

// operate starts the operators if the peers are managed. The function that it returns waits for
// their end.
func (a *arena) operate() (stop func()) {
	if !a.managed {
		return func() {}
	}
	o := &operators{arena: a, steps: make(map[view.StepAction]int)}
	for _, p := range a.peers {
		c, err := remote.New(remote.Config{Addr: "unix:" + serviceSocket(a.dir, p.name)})
		if err != nil {
			a.t.Fatal(err)
		}
		a.t.Cleanup(func() { _ = c.Close() })
		o.clients = append(o.clients, c)
	}
	a.operators = o
	ctx, cancel := context.WithCancel(a.t.Context())
	var all sync.WaitGroup
	all.Go(func() {
		for random := rand.New(rand.NewPCG(a.seed, 8000)); pause(ctx, thinks); {
			if v := o.latest(ctx); v.Members != nil {
				o.insist(ctx, o.next(v, random), random)
			}
		}
	})
	all.Go(func() { // It never exceeds the TTL by which the run is judged.
		for random := rand.New(rand.NewPCG(a.seed, 8001)); pause(ctx, time.Duration(random.Int64N(int64(8*ttl)))); {
			o.insist(ctx, conch.Change{TTL: ttl - time.Duration(random.IntN(3))*ttl/8}, random)
		}
	})
	return func() {
		cancel()
		all.Wait()
		if a.t.Logf("the operators have taken these steps: %v", o.steps); o.steps[view.StepRemove] == 0 {
			a.t.Error("no voter was removed")
		}
	}
}

// latest returns the highest version that a peer reports, as the peer that reaches most voters sees it.
func (o *operators) latest(ctx context.Context) (latest view.Voters) {
	for _, c := range o.clients {
		limited, cancel := context.WithTimeout(ctx, ttl/4)
		v, err := c.Voters(limited)
		cancel()
		if err == nil && (latest.Members == nil || v.Version > latest.Version || v.Version == latest.Version && v.Survives > latest.Survives) {
			latest = v
		}
	}
	return latest
}

// addition returns the change that gives a peer a vote.
func (o *operators) addition(i int) conch.Change {
	if o.gossip {
		return conch.Change{Add: o.peers[i].name}
	}
	return conch.Change{Add: o.peers[i].name, Addr: o.ground.addr(i)}
}

// sort returns the peers that vote, and those that do not. If the cluster needs a repair before the
// next fault, it returns that, too.
func (o *operators) sort(v view.Voters) (voters, others []int, repair conch.Change) {
	for i, p := range o.peers {
		at := slices.IndexFunc(v.Members, func(m view.Member) bool { return m.Name == p.name })
		if at < 0 || !v.Members[at].Voter {
			if others = append(others, i); at < 0 && !o.gossip && repair.Add == "" {
				repair = o.addition(i)
			}
			continue
		}
		if voters = append(voters, i); v.Members[at].State == view.MemberWiped {
			repair = conch.Change{Add: p.name, Remove: p.name}
		}
	}
	if len(voters) < 3 && repair.Add == "" {
		repair = o.addition(others[0])
	}
	return voters, others, repair
}

// next chooses the next change of the voters.
func (o *operators) next(v view.Voters, random *rand.Rand) conch.Change {
	voters, others, repair := o.sort(v)
	if repair.Add != "" {
		return repair
	}
	var change conch.Change
	if len(others) > 0 && (len(voters) == 3 || random.IntN(2) == 0) {
		change = o.addition(others[random.IntN(len(others))])
	}
	if change.Add == "" || random.IntN(2) == 0 {
		change.Remove = o.peers[voters[random.IntN(len(voters))]].name
	}
	return change
}

// insist repeats a change at random peers until it is done or refused.
func (o *operators) insist(ctx context.Context, change conch.Change, random *rand.Rand) {
	for change.Wait = ttl; pause(ctx, thinks); {
		limited, cancel := context.WithTimeout(ctx, 5*ttl)
		_, err := o.clients[random.IntN(len(o.clients))].ChangeVoters(limited, change, conch.Request{By: "chaos"}, func(s view.Step) {
			o.mu.Lock()
			defer o.mu.Unlock()
			if s.State == view.StepDone {
				o.steps[s.Action]++
			}
		})
		cancel()
		if err == nil || errors.Is(err, conch.ErrRefusedChange) {
			return
		}
	}
}

// repaired waits until the cluster survives another fault, and each peer belongs to it. It may be
// called on nil.
func (o *operators) repaired(ctx context.Context) error {
	for o != nil {
		v := o.latest(ctx)
		if _, _, repair := o.sort(v); repair.Add == "" && v.Survives > 0 {
			break
		}
		if !pause(ctx, ttl/10) {
			return fmt.Errorf("the operators have not repaired the cluster: %+v", v)
		}
	}
	return nil
}
