package peer_test

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/hold/locker"
)

// Restarts skip tokens. They must not outrun the wall clock, from which a new directory starts.
func TestTokensGrowAfterRestartsAndLostDirectory(t *testing.T) {
	for _, algorithm := range []string{"relay", "ricart-agrawala"} {
		for _, crash := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/crash=%t", algorithm, crash), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { restartAndWipe(t, algorithm, crash) })
			})
		}
	}
}

func restartAndWipe(t *testing.T, algorithm string, crash bool) {
	dir := t.TempDir()
	c := conchtest.New(t, 1, func(cfg *conch.Config) { cfg.Dir, cfg.Algorithm, cfg.TTL = dir, algorithm, 100*time.Millisecond })
	began := time.Now()
	var last conch.Token
	for run := range 6 {
		hold, err := c.Peer("a").Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if hold.Token() <= last {
			t.Fatalf("run %d has token %d after %d", run, hold.Token(), last)
		}
		last = hold.Token()
		<-time.After(time.Millisecond)
		if crash {
			c.Crash("a")
		}
		c.Stop("a") // After a crash, Stop only waits until the peer has closed its files.
		if run == 4 {
			if err := os.RemoveAll(dir); err != nil {
				t.Fatal(err)
			}
		}
		c.Restart("a")
	}
	if took := time.Since(began) - 6*locker.CloseWait; !crash && took > time.Second/2 {
		t.Errorf("six clean restarts took %v of virtual time, besides the waits for Unlock", took)
	}
}

// A voter has missed the latest note. Readers see it all the same, also if the token is
// wanted elsewhere at once.
func TestReadersSeeNoteThatTheirVoterMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3)
		set := func(note string) {
			hold, err := c.Peer("a").Mutex("x").Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer hold.Unlock()
			if err := hold.SetNote(t.Context(), []byte(note)); err != nil {
				t.Fatal(err)
			}
		}
		set("old")
		c.Stop("c")
		set("new")
		<-time.After(time.Minute)
		c.Restart("c")
		c.Stop("a")
		c.Settle()
		notes := make(chan string)
		for _, name := range []string{"b", "c"} {
			go func() {
				var note []byte
				hold, err := c.Peer(name).RWMutex("x").RLock(t.Context())
				if err == nil {
					note, err = hold.Note(t.Context())
				}
				notes <- fmt.Sprintf("%s %v", note, err)
			}()
		}
		for range 2 {
			if got := <-notes; got != "new <nil>" {
				t.Errorf("a reader gets %s", got)
			}
		}
	})
}
