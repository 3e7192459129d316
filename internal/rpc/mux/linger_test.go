package mux

import (
	"bufio"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A server that closes waits only for a client that may have an important answer to read, and only
// until that client hangs up or its time is over.
func TestCloseLingers(t *testing.T) {
	const linger, never = 5 * time.Second, time.Hour
	for _, tt := range []struct {
		name, method string
		closeAfter   time.Duration // counted from the answer
		readAfter    time.Duration // counted from Close
		want         time.Duration // the time that Close takes
	}{
		{"a quick client", "important", 0, 0, 0},
		{"a slow client", "important", 0, 4 * time.Second, 4 * time.Second},
		{"a paused client", "important", 2 * time.Second, never, 3 * time.Second},
		{"an old answer", "important", linger, never, limits.Close},
		{"an ordinary answer", "ordinary", 0, never, limits.Close},
		{"a failure", "failing", 0, never, limits.Close},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				near, far := net.Pipe()
				defer near.Close()
				s := NewServer(lingering(linger), limits)
				s.Serve(t.Context(), far, bufio.NewReader(far))
				if _, err := near.Write(callOf(1, tt.method)); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				<-time.After(tt.closeAfter)

				began := time.Now()
				var reading sync.WaitGroup
				defer reading.Wait()
				if tt.readAfter != never {
					reading.Go(func() {
						<-time.After(tt.readAfter)
						writeThenRead(t, near)
					})
				}
				s.Close()
				if took := time.Since(began); took != tt.want {
					t.Errorf("Close takes %v, want %v", took, tt.want)
				}
			})
		})
	}
}

func lingering(linger time.Duration) Handler {
	return func(c *Call, method string, _ []byte) {
		if method != "ordinary" {
			c.Linger(linger)
		}
		if method == "failing" {
			c.Fail(&Failure{Code: 5})
			return
		}
		c.Answer([]byte("ticket"))
	}
}

func callOf(id uint64, method string) []byte {
	return appendFrame(nil, call, id, []byte{byte(len(method))}, []byte(method))
}

// writeThenRead acts as a client that has not noticed that its server closes.
func writeThenRead(t *testing.T, conn net.Conn) {
	defer conn.Close()
	synctest.Wait() // The server has stopped taking calls.
	if _, err := conn.Write(callOf(2, "important")); err != nil {
		t.Errorf("a further call: %v", err)
	}

	in := reader{in: bufio.NewReader(conn), max: 1 << 10}
	if f, err := in.next(); err != nil || string(f.body) != "ticket" {
		t.Errorf("the answer: %+v, %v", f, err)
	}
	if f, err := in.next(); err != nil || f.kind != failure || f.id != 0 {
		t.Errorf("the last frame: %+v, %v", f, err)
	}
}

// halfDead is a connection whose server has gone: writes fail, but its last answers can still be read.
type halfDead struct {
	net.Conn
	out net.Conn
}

func (h halfDead) Write(b []byte) (int, error) { return h.out.Write(b) }

func TestFailedWriteKeepsUnreadAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, answers := net.Pipe()
		out, calls := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, calls) }()
		c := NewClient(halfDead{in, out}, bufio.NewReader(in))
		defer c.Close()

		results := make([]chan error, 3)
		for i := range results {
			results[i] = make(chan error, 1)
			go func() {
				_, err := c.Call(t.Context(), "ticket", nil)
				results[i] <- err
			}()
			synctest.Wait()
			_ = calls.Close() // Only the first call gets through.
		}
		_, _ = answers.Write(appendFrame(nil, answer, 1))
		_ = answers.Close()

		for i, want := range []error{nil, ErrBroken, ErrBroken} {
			if err := <-results[i]; !errors.Is(err, want) {
				t.Errorf("call %d: %v, want %v", i+1, err, want)
			}
		}
	})
}
