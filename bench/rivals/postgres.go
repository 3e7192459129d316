package main

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

func postgres() system {
	return system{
		name: "PostgreSQL",
		promise: "advisory locks at one server, which is at one of the three sites; default settings except for more connections, and pgx with a connection for each client. Callers that share a client use a pgxpool with as many connections as callers. " +
			"One holder at a time while that server runs and the holder's connection lasts; no fencing tokens. " +
			"A restart or a failover drops all locks, and a holder does not learn that until it uses its connection. " +
			"There is no lease: a killed process frees its locks at once, but a dead machine keeps them until TCP gives up, after about two hours by default",
		noUpkeep: true,
		serve:    servePostgres,
		readers:  postgresReaders,
		join: func(at []string, _ int, _ time.Duration) (func() (locker, error), error) {
			return func() (locker, error) { return dialPostgres(at[0]) }, nil
		},
	}
}

// postgresBin returns the directory of the server's programs, from PATH or from Debian's package.
func postgresBin() (string, error) {
	path, err := exec.LookPath("initdb")
	if err == nil {
		return filepath.Dir(path), nil
	}
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(found) > 0 {
		return filepath.Dir(found[len(found)-1]), nil
	}
	return "", fmt.Errorf("%w: %w", errMissing, err)
}

// unprivileged returns the command that runs a program as the owner of dir. If we are root,
// which PostgreSQL refuses to be, it gives dir to the user nobody.
func unprivileged(dir string) ([]string, error) {
	const nobody = 65534
	if os.Getuid() != 0 {
		return nil, nil
	}
	return []string{"setpriv", fmt.Sprint("--reuid=", nobody), fmt.Sprint("--regid=", nobody), "--clear-groups"}, os.Chown(dir, nobody, nobody)
}

func servePostgres(dir string, n *network) (servers, []string, error) {
	bin, err := postgresBin()
	if err != nil {
		return nil, nil, err
	}
	as, err := unprivileged(dir)
	if err != nil {
		return nil, nil, err
	}
	at, err := n.addresses(1)
	if err != nil {
		return nil, nil, err
	}
	data := filepath.Join(dir, "data")
	args := slices.Concat(as, []string{filepath.Join(bin, "initdb"), "-D", data, "-U", "rivals", "-A", "trust", "--no-locale", "--no-sync"})
	initdb := exec.Command(args[0], args[1:]...)
	initdb.Dir = dir
	if out, err := initdb.CombinedOutput(); err != nil {
		return nil, nil, fmt.Errorf("initdb: %w\n%s", err, out)
	}
	maxConnections := fmt.Sprint(crowdSize + 100)
	server := []string{filepath.Join(bin, "postgres"), "-D", data, "-k", dir, "-h", "127.0.0.1", "-p", port(at[0]), "-N", maxConnections}
	p, err := start(dir, slices.Concat(as, server)...)
	if err != nil {
		return nil, nil, err
	}
	list := servers{p}
	return list, at, list.await(func() error {
		c, err := dialPostgres(at[0])
		if err != nil {
			return err
		}
		return c.close()
	})
}

func postgresReaders(_ context.Context, n *network, at []string) ([]reader, error) {
	var readers []reader
	for range machines {
		c, err := dialPostgres(n.from(elsewhere, at)[0])
		if err != nil {
			return readers, err
		}
		readers = append(readers, reader{close: c.close, lock: func(ctx context.Context) (func() error, error) {
			_, err := c.conn.Exec(ctx, "select pg_advisory_lock_shared($1)", advisoryKey("read"))
			return func() error { return c.unlock("select pg_advisory_unlock_shared($1)", "read") }, err
		}})
	}
	return readers, nil
}

type postgresClient struct{ conn *pgx.Conn }

func dialPostgres(addr string) (postgresClient, error) {
	conn, err := pgx.Connect(context.Background(), "postgres://rivals@"+addr+"/postgres?sslmode=disable")
	return postgresClient{conn}, err
}

func (c postgresClient) close() error { return c.conn.Close(context.Background()) }

// advisoryKey maps a name to the number by which PostgreSQL knows a lock.
func advisoryKey(lock string) int64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(lock)) // A hash cannot fail.
	return int64(h.Sum64() >> 1)
}

// Lock ignores the deadline of ctx, because pgx closes the connection of a query that is canceled.
func (c postgresClient) Lock(ctx context.Context, lock string) error {
	_, err := c.conn.Exec(context.WithoutCancel(ctx), "select pg_advisory_lock($1)", advisoryKey(lock))
	return err
}

func (c postgresClient) Taken(ctx context.Context, lock string) error {
	var granted bool
	if err := c.conn.QueryRow(ctx, "select pg_try_advisory_lock($1)", advisoryKey(lock)).Scan(&granted); err != nil || !granted {
		return err
	}
	return errFree
}

func (c postgresClient) Unlock(lock string) error {
	return c.unlock("select pg_advisory_unlock($1)", lock)
}

func (c postgresClient) unlock(query, lock string) error {
	var wasHeld bool
	if err := c.conn.QueryRow(context.Background(), query, advisoryKey(lock)).Scan(&wasHeld); err != nil || wasHeld {
		return err
	}
	return errors.New("lock " + lock + " is not held")
}

// Share opens a pool with n connections. Each has taken a lock once, so its statements are prepared.
func (c postgresClient) Share(n int) ([]locker, func(), error) {
	pool, err := pgxpool.New(context.Background(), fmt.Sprint(c.conn.Config().ConnString(), "&pool_max_conns=", n))
	if err != nil {
		return nil, nil, err
	}

	callers := make([]locker, n)
	for i := range callers {
		callers[i] = pooledClient{pool, held[*pgxpool.Conn]{}}
	}
	// All lock before the first unlocks, or they would use the same connection.
	for i, caller := range callers {
		err = errors.Join(err, caller.Lock(context.Background(), fmt.Sprint("pool", i)))
	}
	for i, caller := range callers {
		err = errors.Join(err, caller.Unlock(fmt.Sprint("pool", i)))
	}
	if err != nil {
		pool.Close()
		return nil, nil, err
	}
	return callers, pool.Close, nil
}

// pooledClient borrows a connection for each hold, because an advisory lock belongs to its connection.
type pooledClient struct {
	pool *pgxpool.Pool
	held held[*pgxpool.Conn]
}

func (c pooledClient) Lock(ctx context.Context, lock string) error {
	conn, err := c.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	if err := (postgresClient{conn.Conn()}).Lock(ctx, lock); err != nil {
		conn.Release()
		return err
	}
	c.held[lock] = conn
	return nil
}

func (c pooledClient) Unlock(lock string) error {
	conn, err := c.held.take(lock)
	if err != nil {
		return err
	}
	defer conn.Release()
	return postgresClient{conn.Conn()}.Unlock(lock)
}
