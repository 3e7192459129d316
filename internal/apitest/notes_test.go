package apitest

import (
	"bytes"
	"fmt"
	"sync"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// Thousands of locks with long notes are wanted at once. All that voters then say of them waits
// in links at one time.
func TestManyNotes(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	peers := socketCluster(t, 3, "")
	note := bytes.Repeat([]byte("n"), conch.MaxNote)
	locks := 5000
	if !longtest.Wanted() || longtest.Race { // With the race detector, that many would keep a small machine busy for a whole lease.
		locks = 500
	}
	all := func(p *conch.Peer, do func(*conch.Hold) error) {
		t.Helper()
		errs := make(chan error, 1)
		var callers sync.WaitGroup
		for i := range locks {
			callers.Go(func() {
				hold, err := p.Mutex(fmt.Sprint("lock ", i)).Lock(t.Context())
				if err == nil {
					err = do(hold)
					hold.Unlock()
				}
				if err != nil {
					select {
					case errs <- err:
					default:
					}
				}
			})
		}
		callers.Wait()
		if len(errs) > 0 {
			t.Fatalf("%s: %v", p.Name(), <-errs)
		}
	}
	all(peers[0], func(h *conch.Hold) error { return h.SetNote(t.Context(), note) })
	all(peers[1], func(h *conch.Hold) error {
		got, err := h.Note(t.Context())
		if err == nil && !bytes.Equal(got, note) {
			err = fmt.Errorf("the note of %s has %d bytes", h.Lock(), len(got))
		}
		return err
	})
}
