package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/olric-data/olric"
	"github.com/olric-data/olric/config"
)

// olricWait bounds a Lock of Olric, which needs a bound. Its connections have to wait for
// longer: else a member takes the lock for a client that has given up.
const olricWait = 5 * time.Minute

func olricMembers() system {
	return system{
		name:    "Olric",
		promise: "a lock as good as the member that keeps it: with the default settings there is one copy, in memory. No fencing tokens, and no order: a waiter tries again every 10 ms. Without a lease, the lock of a client that dies stays locked",
		oneSite: true,
		noShare: true,
		serve:   serveOlric,
		join: func(at []string, _ int, ttl time.Duration) (func() (locker, error), error) {
			return func() (locker, error) {
				c, err := dialOlric(at)
				if err != nil {
					return nil, err
				}
				locks, err := c.NewDMap("locks")
				return olricClient{locks, ttl, held[olric.LockContext]{}}, err
			}, nil
		},
	}
}

// olricMain runs a member: its address's port, that of its gossip, and the address of one to
// join, if there is one.
func olricMain(args []string) error {
	ports, err := numbers(args[:2])
	if err != nil {
		return err
	}
	c := config.New("local")
	c.BindAddr, c.BindPort = "127.0.0.1", ports[0]
	m := c.MemberlistConfig
	m.BindAddr, m.BindPort, m.AdvertiseAddr, m.AdvertisePort = "127.0.0.1", ports[1], "127.0.0.1", ports[1]
	c.Peers = args[2:]
	c.LogOutput, c.Logger = io.Discard, log.New(io.Discard, "", 0)
	c.Client.ReadTimeout = 2 * olricWait
	member, err := olric.New(c)
	if err != nil {
		return err
	}
	go func() {
		io.Copy(io.Discard, os.Stdin)
		member.Shutdown(context.Background())
	}()
	return member.Start()
}

func serveOlric(dir string, n *network) (servers, []string, error) {
	at, err := n.addresses(6)
	if err != nil {
		return nil, nil, err
	}
	members, gossip := at[:3], at[3:]
	var list servers
	for i, addr := range members { // one joins after the other
		args := []string{"olric", port(addr), port(gossip[i])}
		if i > 0 {
			args = append(args, gossip[0])
		}
		p, err := startSelf(dir, args...)
		if err != nil {
			return list, nil, err
		}
		list = append(list, p)
		if err := list.await(func() error { return olricSees(addr, i+1) }); err != nil {
			return list, nil, err
		}
	}
	return list, members, nil
}

// olricSees checks how many members one knows of.
func olricSees(addr string, want int) error {
	c, err := dialOlric([]string{addr})
	if err != nil {
		return err
	}
	defer c.Close(context.Background())
	list, err := c.Members(context.Background())
	if err == nil && len(list) != want {
		err = fmt.Errorf("%d of %d members", len(list), want)
	}
	return err
}

func dialOlric(at []string) (*olric.ClusterClient, error) {
	c := config.NewClient()
	c.ReadTimeout = 2 * olricWait
	return olric.NewClusterClient(at, olric.WithConfig(c), olric.WithLogger(log.New(io.Discard, "", 0)))
}

type olricClient struct {
	locks olric.DMap
	ttl   time.Duration
	held  held[olric.LockContext]
}

func (c olricClient) Lock(ctx context.Context, lock string) error {
	wait := olricWait
	if end, ok := ctx.Deadline(); ok {
		wait = time.Until(end)
	}
	var l olric.LockContext
	var err error
	if c.ttl > 0 {
		l, err = c.locks.LockWithTimeout(ctx, lock, c.ttl, wait)
	} else {
		l, err = c.locks.Lock(ctx, lock, wait)
	}
	if err == nil {
		c.held[lock] = l
	}
	return err
}

func (c olricClient) Unlock(lock string) error {
	l, err := c.held.take(lock)
	if err != nil {
		return err
	}
	return l.Unlock(context.Background())
}
