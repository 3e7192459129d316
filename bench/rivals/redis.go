package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/go-redsync/redsync/v4"
	redispool "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

func redisServers() system {
	return system{
		name:     "Redis with redsync",
		promise:  "one holder at a time as long as the clocks and pauses of all stay within the lease; no fencing tokens, and no order. Three servers with their default settings, in memory; redsync's own, with which a lease of 8 s is not renewed, and a waiter asks again after 50 to 250 ms",
		noUpkeep: true,
		serve:    serveRedis,
		join: func(at []string, _ int, ttl time.Duration) (func() (locker, error), error) {
			return func() (locker, error) {
				var pools []redispool.Pool
				for _, addr := range at {
					pools = append(pools, goredis.NewPool(redis.NewClient(&redis.Options{Addr: addr})))
				}
				return redisClient{redsync.New(pools...), ttl, held[*redsync.Mutex]{}}, nil
			}, nil
		},
	}
}

func serveRedis(dir string, n *network) (servers, []string, error) {
	if _, err := exec.LookPath("redis-server"); err != nil {
		return nil, nil, fmt.Errorf("%w: %w", errMissing, err)
	}
	at, err := n.addresses(3)
	if err != nil {
		return nil, nil, err
	}
	var list servers
	for i, addr := range at {
		p, err := start(dir, "redis-server", "--port", port(addr), "--bind", "127.0.0.1", "--dir", dir, "--dbfilename", fmt.Sprint(i, ".rdb"))
		if err != nil {
			return list, nil, err
		}
		list = append(list, p)
	}
	return list, at, list.await(func() error {
		for _, addr := range at {
			c := redis.NewClient(&redis.Options{Addr: addr})
			defer c.Close()
			if err := c.Ping(context.Background()).Err(); err != nil {
				return err
			}
		}
		return nil
	})
}

type redisClient struct {
	locks *redsync.Redsync
	ttl   time.Duration
	held  held[*redsync.Mutex]
}

func (c redisClient) Share(n int) ([]locker, func(), error) {
	return copies(n, func() locker { return redisClient{c.locks, c.ttl, held[*redsync.Mutex]{}} })
}

func (c redisClient) Lock(ctx context.Context, lock string) error {
	var options []redsync.Option
	if c.ttl > 0 {
		options = append(options, redsync.WithExpiry(c.ttl))
	}
	m := c.locks.NewMutex(lock, options...)
	for { // redsync gives up after 32 tries
		err := m.LockContext(ctx)
		if err == nil {
			c.held[lock] = m
			return nil
		}
		if ctx.Err() != nil || !errors.Is(err, redsync.ErrFailed) && !errors.As(err, new(*redsync.ErrTaken)) {
			return err
		}
	}
}

func (c redisClient) Taken(ctx context.Context, lock string) error {
	err := c.locks.NewMutex(lock).TryLockContext(ctx)
	if errors.As(err, new(*redsync.ErrTaken)) {
		return nil
	}
	return cmp.Or(err, errFree)
}

func (c redisClient) Unlock(lock string) error {
	m, err := c.held.take(lock)
	if err != nil {
		return err
	}
	_, err = m.Unlock()
	return err
}
