package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"
	"go.etcd.io/etcd/server/v3/etcdmain"
	"go.uber.org/zap"
)

func etcd() system {
	return system{
		name:    "etcd with a shared lease",
		promise: "one holder at a time, with revisions as fencing tokens, in the order of requests. Three servers with their default settings, which write to disk; concurrency.Mutex, with a session for each client. Its lease of 60 s begins before the clock starts, and serves all locks of that client. Readers use its recipe RWMutex",
		serve:   serveEtcd,
		readers: etcdReaders,
		join: func(at []string, site int, ttl time.Duration) (func() (locker, error), error) {
			return func() (locker, error) { return dialEtcd(at[site], ttl) }, nil
		},
	}
}

func etcdMain(args []string) error {
	etcdmain.Main(args)
	return nil
}

func serveEtcd(dir string, n *network) (servers, []string, error) {
	at, err := n.addresses(6)
	if err != nil {
		return nil, nil, err
	}
	peers, clients := at[:3], at[3:]
	advertised := n.from(elsewhere, peers)
	var cluster []string
	for i, addr := range advertised {
		cluster = append(cluster, fmt.Sprintf("n%d=http://%s", i, addr))
	}
	var list servers
	for i := range peers {
		peer, at, name := "http://"+peers[i], "http://"+clients[i], fmt.Sprint("n", i)
		p, err := startSelf(dir, "etcd", "--name", name, "--data-dir", filepath.Join(dir, name), "--log-level", "error",
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", "http://"+advertised[i], "--listen-client-urls", at, "--advertise-client-urls", at,
			"--initial-cluster", strings.Join(cluster, ","))
		if err != nil {
			return list, nil, err
		}
		list = append(list, p)
	}
	return list, clients, list.await(func() error {
		for _, addr := range clients {
			c, err := clientv3.New(clientv3.Config{Endpoints: []string{addr}, DialTimeout: time.Second, Logger: zap.NewNop()})
			if err != nil {
				return err
			}
			defer c.Close()
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			if _, err := c.Put(ctx, "ready", ""); err != nil {
				return err
			}
		}
		return nil
	})
}

// etcdReaders spreads the clients evenly over the servers. Three of them are at the servers' sites.
func etcdReaders(ctx context.Context, n *network, at []string) ([]reader, error) {
	var readers []reader
	for i := range machines {
		c, err := dialEtcd(n.from(i, at)[i%len(at)], 0)
		if err != nil {
			return readers, err
		}
		context.AfterFunc(ctx, func() { _ = c.session.Client().Close() }) // RLock takes no context.
		m := recipe.NewRWMutex(c.session, "/read")
		readers = append(readers, reader{close: c.session.Client().Close, lock: func(context.Context) (func() error, error) {
			return m.RUnlock, m.RLock()
		}})
	}
	return readers, nil
}

type etcdClient struct {
	session *concurrency.Session
	held    held[*concurrency.Mutex]
}

func dialEtcd(addr string, ttl time.Duration) (etcdClient, error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{addr}, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
	if err != nil {
		return etcdClient{}, err
	}
	var options []concurrency.SessionOption
	if ttl > 0 {
		options = append(options, concurrency.WithTTL(int(ttl/time.Second)))
	}
	session, err := concurrency.NewSession(c, options...)
	return etcdClient{session, held[*concurrency.Mutex]{}}, err
}

func (c etcdClient) Share(n int) ([]locker, func(), error) {
	return copies(n, func() locker { return etcdClient{c.session, held[*concurrency.Mutex]{}} })
}

func (c etcdClient) Lock(ctx context.Context, lock string) error {
	m := concurrency.NewMutex(c.session, "/lock/"+lock)
	err := m.Lock(ctx)
	if err == nil {
		c.held[lock] = m
	}
	return err
}

func (c etcdClient) Taken(ctx context.Context, lock string) error {
	err := concurrency.NewMutex(c.session, "/lock/"+lock).TryLock(ctx)
	if errors.Is(err, concurrency.ErrLocked) {
		return nil
	}
	return cmp.Or(err, errFree)
}

func (c etcdClient) Unlock(lock string) error {
	m, err := c.held.take(lock)
	if err != nil {
		return err
	}
	return m.Unlock(context.Background())
}
