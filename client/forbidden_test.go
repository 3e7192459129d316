package client_test

import (
	"context"
	"log"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/sys/env"
)

// This test changes the default logger, so it does not run in parallel.
func TestWaitAtAForbiddenSocketIsLogged(t *testing.T) {
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		c := must(client.New(env.On(client.Config{Addr: "unix:a"}, env.Client{
			Clock: func() algo.Instant { return algo.Instant(time.Since(start)) },
			Dial:  func(context.Context, string, string) (net.Conn, error) { return nil, os.ErrPermission },
		})))
		defer func() { check(c.Close()) }()
		for _, wait := range []time.Duration{5 * time.Second, time.Minute} {
			ctx, cancel := context.WithTimeout(t.Context(), wait)
			_, err := c.Mutex("x").Lock(ctx)
			cancel()
			if synctest.Wait(); strings.Count(logged.String(), "SupplementaryGroups=conch") != 1 {
				t.Errorf("after %s, Lock returns %v, and the log has %q", wait, err, &logged)
			}
		}
	})
}

// This test changes the default logger, so it does not run in parallel.
func TestLongWaitForAPeerIsLogged(t *testing.T) {
	defer log.SetOutput(log.Writer())
	for _, options := range [][]conch.Option{nil, {conch.Once("k"), conch.WithLease(5 * time.Minute)}} {
		var logged strings.Builder
		log.SetOutput(&logged)
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			c := must(client.New(env.On(client.Config{Addr: "unix:a"}, env.Client{
				Clock: func() algo.Instant { return algo.Instant(time.Since(start)) },
				Dial:  func(context.Context, string, string) (net.Conn, error) { return nil, os.ErrNotExist },
			})))
			defer func() { check(c.Close()) }()
			for i, wait := range []time.Duration{44 * time.Second, 46 * time.Second, 2 * time.Minute} {
				ctx, cancel := context.WithTimeout(t.Context(), wait)
				_, err := c.Mutex("x").Lock(ctx, options...)
				cancel()
				if synctest.Wait(); strings.Count(logged.String(), "no peer answers at unix:a") != min(i, 1) {
					t.Errorf("after %s, Lock returns %v, and the log has %q", wait, err, &logged)
				}
			}
		})
	}
}

// With a longer pause, conch lock --wait 2s would miss a peer that starts after 1.3 s.
func TestCommandLooksForItsPeerTwiceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		latest, longest := start, time.Duration(0)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()

		_, err := client.Dial(ctx, env.On(client.Config{Addr: "unix:a"}, env.Client{
			Clock:   func() algo.Instant { return algo.Instant(time.Since(start)) },
			Dial:    func(context.Context, string, string) (net.Conn, error) { return nil, os.ErrNotExist },
			Waiting: func(error, bool) { latest, longest = time.Now(), max(longest, time.Since(latest)) },
		}))
		if err == nil || longest != 500*time.Millisecond {
			t.Errorf("Dial returns %v, and its longest pause is %s", err, longest)
		}
	})
}
