package quick

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Reads are raw only while the alarm is set, and it is set only while the socket is busy.
func TestAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a alarm
		ordinary := func(every time.Duration) (n int) {
			for range 100 {
				<-time.After(every)
				synctest.Wait()
				if !a.covers() {
					n++
				}
			}
			return n
		}
		for range 2 {
			if n := ordinary(2 * slice); n != 100 || a.set.Load() {
				t.Errorf("%d of 100 rare reads are ordinary; the alarm is set: %t", n, a.set.Load())
			}
			if n := ordinary(slice / 10); n < 1 || n > busyWakes {
				t.Errorf("%d of 100 frequent reads are ordinary", n)
			}
		}
	})
}

// A program that computes on all its cores after a read is still preempted, whether the socket was
// busy or not. Otherwise its peer could renew no lease.
func TestPreempted(t *testing.T) {
	const env = "CONCH_TEST_ECHO"
	if addr := os.Getenv(env); addr != "" {
		readAndCompute(t, addr)
		return
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		for b := make([]byte, 1); err == nil; {
			if _, err = conn.Read(b); err == nil {
				<-time.After(time.Duration(b[0]) * time.Millisecond) // for the other's monitor to fall asleep
				conn.Write(b)
			}
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second) // it sleeps for a minute
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestPreempted$")
	cmd.Env = append(os.Environ(), env+"="+l.Addr().String(), "GOMAXPROCS=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("the program did not finish: %v\n%s", err, out)
	}
}

func readAndCompute(t *testing.T, addr string) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	conn = Conn(conn, false)
	for _, last := range []byte{1, 5, 15, 40} {
		for _, delay := range append(make([]byte, 100), last) {
			b := []byte{delay}
			conn.Write(b)
			if _, err := io.ReadFull(conn, b); err != nil {
				t.Fatal(err)
			}
		}
		var ran atomic.Bool
		go ran.Store(true)
		for !ran.Load() {
		}
	}
}
