// Command partitions spreads 16 partitions over its running replicas, and rebalances them when one
// comes or goes. Each partition has one owner. Start it several times, with different names:
//
//	partitions replica-1
//
// Each replica is a reader of one lock, and so is listed in a watch of that lock. Each partition is a
// lock of its own, so an outdated list can delay a partition, but never gives it two owners.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/view"
)

const partitions, members = 16, "orders/members"

func main() {
	if len(os.Args) != 2 || os.Args[1] == "" {
		log.Fatal("usage: partitions NAME, with a different name for each replica")
	}
	locks, err := client.New(client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	spread(ctx, locks, os.Args[1], func(ctx context.Context, partition int, token conch.Token) error {
		log.Printf("partition %d is mine, with token %d", partition, token)
		<-ctx.Done() // Real work passes the token to its database; see package fence.
		log.Printf("partition %d is no longer mine", partition)
		return nil
	})
	stop()
	if err := locks.Close(); err != nil {
		log.Fatal(err)
	}
}

// spread runs work for each partition of this replica, until ctx ends. Work must stop when its context ends.
func spread(ctx context.Context, locks conch.Locks, name string, work func(context.Context, int, conch.Token) error) {
	var all sync.WaitGroup
	defer all.Wait()
	hold := func(lock *conch.Mutex, f func(context.Context, conch.Token) error) context.CancelFunc {
		ctx, cancel := context.WithCancel(ctx)
		all.Go(func() { repeat(ctx, func() error { return lock.Do(ctx, f, conch.WithLabel(name)) }) })
		return cancel
	}
	defer hold(locks.RWMutex(members).RLocker(), func(ctx context.Context, _ conch.Token) error {
		<-ctx.Done()
		return nil
	})()

	var stops [partitions]context.CancelFunc
	rebalance := func(v view.View) error {
		if v.Incomplete != "" { // Replicas may be missing from it.
			return nil
		}
		var names []string
		for _, h := range v.Lock(members).Sharers { // A Silent one counts: it may be moving to another peer.
			names = append(names, h.Label)
		}
		slices.Sort(names)
		names = slices.Compact(names)

		for p := range partitions {
			mine := len(names) > 0 && names[p%len(names)] == name
			if mine && stops[p] == nil {
				stops[p] = hold(locks.Mutex(fmt.Sprint("orders/", p)), func(ctx context.Context, token conch.Token) error { return work(ctx, p, token) })
			} else if !mine && stops[p] != nil {
				stops[p]()
				stops[p] = nil
			}
		}
		return nil
	}
	repeat(ctx, func() error { return locks.Watch(ctx, members, rebalance) })
}

// repeat calls f again after each failure, until ctx ends or the client is closed.
func repeat(ctx context.Context, f func() error) {
	for err := f(); ctx.Err() == nil && !errors.Is(err, conch.ErrClosed); err = f() {
		log.Printf("trying again after: %v", err)
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}
