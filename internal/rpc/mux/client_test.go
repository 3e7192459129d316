package mux

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A call that is given up while it reads the answer to another one leaves the rest of that to
// whoever reads next.
func TestGivenUpWithinAnswer(t *testing.T) { synctest.Test(t, givenUpWithinAnswer) }

func givenUpWithinAnswer(t *testing.T) {
	near, far := net.Pipe() // a Write returns when all has been read
	defer far.Close()
	c := NewClient(near, bufio.NewReader(near))
	defer c.Close()
	requests := reader{in: bufio.NewReader(far), max: 1 << 20}
	next := func() uint64 {
		f, err := requests.next()
		if err != nil {
			t.Fatal(err)
		}
		return f.id
	}
	for range 50 {
		first := make(chan error, 1)
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			_, err := c.Call(ctx, "first", nil)
			first <- err
		}()
		late := appendFrame(nil, answer, next(), []byte("late"))
		far.Write(late[:len(late)-2])
		cancel()
		if err := <-first; !errors.Is(err, context.Canceled) {
			t.Fatalf("given up: %v", err)
		}
		next() // that it is
		go func() {
			if f, err := requests.next(); err == nil {
				_, _ = far.Write(appendFrame(late[len(late)-2:], answer, f.id, []byte("second")))
			}
		}()
		if a, err := c.Call(t.Context(), "second", nil); err != nil || string(a) != "second" {
			t.Fatalf("the next call: %q, %v", a, err)
		}
	}
}

// When the call that reads is answered, another goroutine takes over at once for those that wait.
func TestReadingIsHandedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		_, w := start(t, far)
		c := NewClient(near, bufio.NewReader(near))
		defer c.Close()
		call := func(method string) {
			if _, err := c.Call(t.Context(), method, nil); err != nil {
				t.Error(err)
			}
		}
		synctest.Wait()
		call("echo") // After this, watch rests.
		var calls sync.WaitGroup
		var held []*Call
		for range 2 {
			calls.Go(func() { call("hold") })
			held = append(held, <-w.held)
			synctest.Wait()
		}
		began := time.Now()
		for _, h := range held {
			h.Answer(nil)
		}
		if calls.Wait(); time.Since(began) > 0 {
			t.Errorf("nobody has read for %v", time.Since(began))
		}
	})
}

// Calls of several goroutines are answered, whoever reads.
func TestCallsTogether(t *testing.T) {
	near, far := sockets(t)
	start(t, far)
	c := NewClient(near, bufio.NewReader(near))
	defer c.Close()
	var callers sync.WaitGroup
	for i := range 4 {
		callers.Go(func() {
			for n := range 2000 {
				ctx, cancel := context.WithCancel(t.Context())
				if n%7 == i {
					go cancel()
				}
				want := fmt.Sprint(i, n)
				if a, err := c.Call(ctx, "echo", []byte(want)); string(a) != want && !errors.Is(err, context.Canceled) {
					t.Errorf("%q, %v; want %q", a, err, want)
				}
				cancel()
			}
		})
	}
	callers.Wait()
}
