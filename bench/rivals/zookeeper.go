package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/go-zookeeper/zk"
)

// zkJar is where Debian's package zookeeper has the servers.
const zkJar = "/usr/share/java/zookeeper.jar"

func zookeeper() system {
	return system{
		name:    "ZooKeeper",
		promise: "one holder at a time, in the order of requests; no fencing tokens in this client. Three servers with the settings of Debian's package but no limit on connections, which write to disk; go-zookeeper, with a session of 10 s for each client",
		warm:    15 * time.Second,
		noTry:   true,
		noShare: true,
		serve:   serveZookeeper,
		join: func(at []string, site int, ttl time.Duration) (func() (locker, error), error) {
			if ttl == 0 {
				ttl = 10 * time.Second
			}
			return func() (locker, error) {
				c, err := dialZookeeper(at[site:site+1], ttl)
				return zkClient{c, held[*zk.Lock]{}}, err
			}, nil
		},
	}
}

func serveZookeeper(dir string, n *network) (servers, []string, error) {
	_, err := exec.LookPath("java")
	if _, missing := os.Stat(zkJar); errors.Join(err, missing) != nil {
		return nil, nil, fmt.Errorf("%w: %w", errMissing, errors.Join(err, missing))
	}
	at, err := n.addresses(9)
	if err != nil {
		return nil, nil, err
	}
	var list servers
	for i := range 3 {
		home := filepath.Join(dir, fmt.Sprint("zookeeper", i))
		config := fmt.Sprintf("tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=%s\nclientPort=%s\nclientPortAddress=127.0.0.1\nminSessionTimeout=2000\nadmin.enableServer=false\n", home, port(at[i]))
		config += "maxClientCnxns=0\n" // All clients of a crowd have the same address.
		for j := range 3 {
			config += fmt.Sprintf("server.%d=%s:%s\n", j+1, n.from(i, at[3:6])[j], port(n.from(i, at[6:])[j]))
		}
		file := filepath.Join(home, "zoo.cfg")
		if err := errors.Join(os.Mkdir(home, 0o755), os.WriteFile(file, []byte(config), 0o644), os.WriteFile(filepath.Join(home, "myid"), fmt.Append(nil, i+1), 0o644)); err != nil {
			return list, nil, err
		}
		p, err := start(home, "java", "-Xmx512m", "-cp", zkJar, "org.apache.zookeeper.server.quorum.QuorumPeerMain", file)
		if err != nil {
			return list, nil, err
		}
		list = append(list, p)
	}
	return list, at[:3], list.await(func() error {
		for _, addr := range at[:3] {
			c, err := dialZookeeper([]string{addr}, 10*time.Second)
			if err != nil {
				return err
			}
			c.Close()
		}
		return nil
	})
}

type silent struct{}

func (silent) Printf(string, ...any) {}

// dialZookeeper waits until there is a session.
func dialZookeeper(at []string, ttl time.Duration) (*zk.Conn, error) {
	c, events, err := zk.Connect(at, ttl, zk.WithLogger(silent{}))
	if err != nil {
		return nil, err
	}
	limit := time.After(5 * time.Second)
	for {
		select {
		case e := <-events:
			if e.State == zk.StateHasSession {
				return c, nil
			}
		case <-limit:
			c.Close()
			return nil, errors.New("no session within 5 s")
		}
	}
}

type zkClient struct {
	conn *zk.Conn
	held held[*zk.Lock]
}

// Lock does not end with ctx: this client cannot give up.
func (c zkClient) Lock(_ context.Context, lock string) error {
	l := zk.NewLock(c.conn, "/locks/"+lock, zk.WorldACL(zk.PermAll))
	err := l.Lock()
	if err == nil {
		c.held[lock] = l
	}
	return err
}

func (c zkClient) Unlock(lock string) error {
	l, err := c.held.take(lock)
	if err != nil {
		return err
	}
	return l.Unlock()
}
