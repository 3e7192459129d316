package apitest

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/clock"
	"github.com/conchlock/conch/internal/virtual"
)

// All peers start again, and one of them had crashed while it served programs. They may
// still believe that they hold locks: so nobody gets one for a TTL, whatever the
// algorithm, and whether the peer knows of the crash by its directory or is told.
func TestProgramsOutliveTheirPeer(t *testing.T) {
	t.Parallel()
	const ttl = 300 * time.Millisecond
	for _, algorithm := range roster.Names() {
		for _, n := range []int{1, 3} {
			for _, told := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%d/told %v", algorithm, n, told), func(t *testing.T) {
					t.Parallel()
					synctest.Test(t, func(t *testing.T) {
						world, addrs, dir := virtual.NewWorld(), virtual.Peers(n), ""
						if !told {
							dir = crashed(t, "a")
						}
						began := time.Now()
						var starting sync.WaitGroup
						for name := range addrs {
							cfg := conch.Config{Name: name, Peers: addrs, Algorithm: algorithm, TTL: ttl}
							if name == "a" {
								cfg.Dir, cfg.Crashed = dir, told
							}
							starting.Go(func() {
								peer, err := world.Join(t.Context(), cfg)
								if err != nil {
									t.Error(err)
									return
								}
								t.Cleanup(func() { peer.Close() })
								hold, err := peer.Mutex("x").Lock(t.Context())
								if err != nil {
									t.Error(err)
									return
								}
								if after := time.Since(began); after < ttl {
									t.Errorf("%s has the lock after %v; a program may believe for %v that it has it", name, after, ttl)
								}
								_ = hold.Unlock()
							})
						}
						starting.Wait()
					})
				})
			}
		}
	}
}

// crashed returns the directory of a peer that was not closed.
func crashed(t *testing.T, name algo.PeerName) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "state")
	s, err := state.Open(dir, name, state.Moment{Wall: time.Now(), Now: clock.Now(), Boot: clock.Boot()})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Raise(s.Start() + 1); err != nil { // it takes steps
		t.Fatal(err)
	}
	if err := s.Close(); err != nil { // and does not stop in good order: that would be Keep
		t.Fatal(err)
	}
	return dir
}
