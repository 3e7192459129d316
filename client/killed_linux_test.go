package client_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/pulse"
)

// askEnv makes of this test's program one that asks for lock x at an address.
const askEnv = "CONCH_TEST_ASK"

func TestMain(m *testing.M) {
	if addr := os.Getenv(askEnv); addr != "" {
		addr, alone := strings.CutPrefix(addr, "alone ")
		fmt.Println(ask(addr, alone))
		select {} // until it is killed
	}
	os.Exit(pulse.Main(m))
}

// ask locks x, and says until when it holds it.
func ask(addr string, alone bool) any {
	addr, eager := strings.CutPrefix(addr, "eager ")
	c, err := client.Dial(context.Background(), client.Config{Addr: addr, TTL: time.Hour, Alone: alone, Eager: eager})
	if err != nil {
		return err
	}
	fmt.Println("asks")
	hold, err := c.Mutex("x").Lock(context.Background())
	if err != nil {
		return err
	}
	return hold.Deadline().UnixNano()
}

// startProgram starts a process that asks for lock x.
func startProgram(t *testing.T, addr string) *child.Process {
	t.Helper()
	p := child.Start(t, child.Self(), askEnv+"="+addr)
	p.Expect("asks")
	return p
}

// heldUntil waits until the program has the lock, and returns until when.
func heldUntil(t *testing.T, p *child.Process) time.Time {
	t.Helper()
	var at int64
	line := p.Line()
	if _, err := fmt.Sscan(line, &at); err != nil {
		t.Fatalf("the program says %q", line)
	}
	return time.Unix(0, at)
}

// Nobody waits for the session of a process that has been killed. What it waits for is
// given up at once; what it holds is free at once if its work is surely over, and else when
// its lease ends.
func TestKilled(t *testing.T) {
	t.Parallel()
	t.Run("who waits", func(t *testing.T) {
		peers, addrs := peersOf(t, 1, time.Hour)
		hold, err := peers[0].Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		p := startProgram(t, addrs[0])
		awaitWaiters(t, peers[0], "x", 1)
		p.Kill()
		awaitWaiters(t, peers[0], "x", 0)
		if err := hold.Unlock(); err != nil {
			t.Error(err)
		}
	})
	t.Run("who holds, and was alone", func(t *testing.T) {
		_, addrs := peersOf(t, 1, time.Hour)
		p := startProgram(t, "alone "+addrs[0])
		heldUntil(t, p)
		p.Kill()
		enters(t, dial(t, client.Config{Addr: addrs[0]}), "x")
	})
	t.Run("who holds", func(t *testing.T) {
		_, addrs := peersOf(t, 1, time.Second)
		p := startProgram(t, addrs[0])
		until := heldUntil(t, p)
		p.Kill()
		enters(t, dial(t, client.Config{Addr: addrs[0]}), "x")
		if early := time.Until(until); early > 0 {
			t.Errorf("somebody else enters %s before its lease ends, and its children may be at work", early)
		}
	})
}
