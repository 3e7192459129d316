package client_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/client"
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
	c, err := client.Dial(context.Background(), client.Config{Addr: addr, TTL: time.Hour, Alone: alone})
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

// program is one that asks for lock x, in a process of its own.
type program struct {
	*exec.Cmd
	out *bufio.Scanner
}

func startProgram(t *testing.T, addr string) *program {
	t.Helper()
	p := &program{Cmd: exec.Command(os.Args[0])}
	p.Env = append(os.Environ(), askEnv+"="+addr)
	out, err := p.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.kill)
	p.out = bufio.NewScanner(out)
	if p.out.Scan(); p.out.Text() != "asks" {
		t.Fatalf("the program says %q", p.out.Text())
	}
	return p
}

func (p *program) kill() {
	p.Process.Kill()
	p.Wait()
}

// holds waits until the program has the lock, and returns until when.
func (p *program) holds(t *testing.T) time.Time {
	t.Helper()
	var at int64
	p.out.Scan()
	if _, err := fmt.Sscan(p.out.Text(), &at); err != nil {
		t.Fatalf("the program says %q", p.out.Text())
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
		p.kill()
		awaitWaiters(t, peers[0], "x", 0)
		if err := hold.Unlock(); err != nil {
			t.Error(err)
		}
	})
	t.Run("who holds, and was alone", func(t *testing.T) {
		_, addrs := peersOf(t, 1, time.Hour)
		p := startProgram(t, "alone "+addrs[0])
		p.holds(t)
		p.kill()
		enters(t, dial(t, client.Config{Addr: addrs[0]}), "x")
	})
	t.Run("who holds", func(t *testing.T) {
		_, addrs := peersOf(t, 1, time.Second)
		p := startProgram(t, addrs[0])
		until := p.holds(t)
		p.kill()
		enters(t, dial(t, client.Config{Addr: addrs[0]}), "x")
		if early := time.Until(until); early > 0 {
			t.Errorf("somebody else enters %s before its lease ends, and its children may be at work", early)
		}
	})
}
