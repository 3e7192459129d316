package state_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/clock"
)

// What the first release has stored is opened, and goes on. It counted its promises by
// another clock: they are not taken over, also in the same boot of the machine.
func TestFirstRelease(t *testing.T) {
	for _, how := range []string{"clean", "killed"} {
		dir := t.TempDir()
		text, err := os.ReadFile(filepath.Join("testdata/first-release", how+".db"))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, state.File), text, 0o600); err != nil {
			t.Fatal(err)
		}
		if how == "clean" {
			edit(t, dir, stoppedHere)
		}
		s := openAt(t, dir, "a", state.Moment{Wall: now, Boot: clock.Boot(), Now: algo.Never - 1})
		if promises, kept := s.Kept(); kept || s.Crashed() != (how == "killed") {
			t.Errorf("%s: crashed %v, kept %v %v", how, s.Crashed(), kept, promises)
		}
		if s.Floor() == 0 || s.Floor() > 1<<32 || s.Incarnation() < 2 || s.Incarnation() > 1000 {
			t.Errorf("%s: it begins as incarnation %d with floor %d, and does not go on", how, s.Incarnation(), s.Floor())
		}
		shut(t, s)
	}
}

// stoppedHere lets the stop that is kept be one of this boot, named as the first release did.
func stoppedHere(b *bbolt.Bucket) error {
	var stop map[string]any
	if err := json.Unmarshal(b.Get([]byte("stop")), &stop); err != nil {
		return err
	}
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return err
	}
	offsets, err := os.ReadFile("/proc/self/timens_offsets")
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	stop["boot"] = strings.Join(strings.Fields(string(id)+" "+string(offsets)), " ")
	text, err := json.Marshal(stop)
	if err != nil {
		return err
	}
	return b.Put([]byte("stop"), text)
}
