package mux

import (
	"bufio"
	"bytes"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
)

// countedSocket counts its writes, including those of package sockio.
type countedSocket struct {
	net.Conn
	writes atomic.Int64
}

func (c *countedSocket) Write(b []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(b)
}

func (c *countedSocket) SyscallConn() (syscall.RawConn, error) {
	raw, err := c.Conn.(syscall.Conn).SyscallConn()
	return countedRaw{raw, &c.writes}, err
}

type countedRaw struct {
	syscall.RawConn
	writes *atomic.Int64
}

func (c countedRaw) Write(f func(uintptr) bool) error {
	c.writes.Add(1)
	return c.RawConn.Write(f)
}

func TestCallersShareWrites(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // The kernel must not decide which goroutines run together.
	const callers, rounds = 16, 50

	near, far := sockets(t)
	atClient, atServer := &countedSocket{Conn: near}, &countedSocket{Conn: far}
	start(t, atServer)
	c := NewClient(atClient, bufio.NewReader(near))
	defer c.Close()

	var all sync.WaitGroup
	for caller := range byte(callers) {
		all.Go(func() {
			for round := range byte(rounds) {
				request := []byte{caller, round}
				if got, err := c.Call(t.Context(), "echo", request); err != nil || !bytes.Equal(got, request) {
					t.Errorf("got %v, %v, want %v", got, err, request)
				}
			}
		})
	}
	all.Wait()

	for side, socket := range map[string]*countedSocket{"client": atClient, "server": atServer} {
		if n := socket.writes.Load(); n > callers*rounds/2 {
			t.Errorf("the %s has made %d writes for %d calls", side, n, callers*rounds)
		}
	}
}

// The server holds answers back only while it has another whole frame to take up.
func TestAnswersLeaveWhateverFollowsTheirCalls(t *testing.T) {
	next := callFrame(9, "hold", "")
	for name, c := range map[string]struct {
		method string
		last   []byte
	}{
		"a call that waits":   {"echo", next},
		"a cancel":            {"echo", appendFrame(nil, cancel, 9)},
		"a pong":              {"echo", appendFrame(nil, pong, 0)},
		"half a frame":        {"echo", next[:len(next)-2]},
		"a wrong frame":       {"echo", appendFrame(nil, answer, 9)},
		"a wrong length":      {"echo", []byte{0, 0, 0, 0}},
		"more than may queue": {"much", next},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				near, far := net.Pipe()
				defer near.Close()
				start(t, far)
				frames := slices.Concat(callFrame(1, c.method, ""), callFrame(2, c.method, ""), callFrame(3, c.method, ""), c.last)
				go func() { _, _ = near.Write(frames) }()

				var answered atomic.Int64
				go func() {
					in := reader{in: bufio.NewReader(near), max: 1 << 20}
					for f, err := in.next(); err == nil && f.kind == answer; f, err = in.next() {
						answered.Add(1)
					}
				}()
				synctest.Wait()
				if n := answered.Load(); n != 3 {
					t.Errorf("%d of 3 answers have arrived", n)
				}
			})
		})
	}
}
