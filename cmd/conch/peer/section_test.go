package peer

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/internal/lab/cluster"
)

// On a busy machine, the first holder may lose the lock before the demo has killed it.
func TestNextHolderWaitsForTheKill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := section{File: filepath.Join(t.TempDir(), "section"), Linger: 1}
		due := o.File + cluster.KillDue
		if err := errors.Join(os.WriteFile(due, nil, 0o600), o.write("enter", "a", 1)); err != nil {
			t.Fatal(err)
		}
		left := make(chan error, 1)
		go func() { left <- o.critical(t.Context(), "b", 2, time.Millisecond) }()
		select {
		case err := <-left:
			t.Fatalf("b has left before the kill: %v", err)
		case <-time.After(time.Second):
		}
		if err := errors.Join(os.Remove(due), <-left); err != nil {
			t.Fatal(err)
		}
	})
}
