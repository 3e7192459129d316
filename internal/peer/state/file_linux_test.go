package state_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/peer/state"
)

// A first start for which there is no room says so, and leaves nothing behind that a later
// one would stumble over.
func TestNoRoomAtFirstStart(t *testing.T) {
	if ranInChild(t) {
		return
	}
	for _, room := range []uint64{0, 4096, 8192, 12288, 16384, 20480} {
		dir := t.TempDir()
		if err := withRoom(t, room, func() error {
			s, err := state.Open(dir, "a", state.Moment{Wall: now})
			if err == nil {
				err = s.Close()
			}
			return err
		}); err == nil || strings.Contains(err.Error(), "remove") || !strings.Contains(err.Error(), "file too large") {
			t.Errorf("with room for %d bytes: %v", room, err)
		}
		left, err := os.ReadDir(dir)
		if err != nil || len(left) > 1 || len(left) == 1 && left[0].Name() != state.File {
			t.Errorf("with room for %d bytes, it leaves %v, %v", room, left, err)
		}
		s := open(t, dir, "a")
		if s.Crashed() {
			t.Errorf("with room for %d bytes, it has crashed", room)
		}
		shut(t, s)
	}
}

// ranInChild runs the test in a process of its own, unless this is that process. A limit on the size
// of files applies to the whole process, and would also hit the log that go test keeps for its cache.
func ranInChild(t *testing.T) bool {
	t.Helper()
	const child = "CONCH_TEST_LIMITS_FILES"
	if os.Getenv(child) != "" {
		return false
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), child+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return true
}

// withRoom does something while no file can be larger than that.
func withRoom(t *testing.T, size uint64, do func() error) error {
	t.Helper()
	var before unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_FSIZE, &before); err != nil {
		t.Fatal(err)
	}
	if err := unix.Setrlimit(unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: size, Max: before.Max}); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := unix.Setrlimit(unix.RLIMIT_FSIZE, &before); err != nil {
			t.Fatal(err)
		}
	}()
	return do()
}

// A record for which there is no room leaves the one before.
func TestNoRoomForRecord(t *testing.T) {
	if ranInChild(t) {
		return
	}
	dir := managedDir(t)
	s := open(t, dir, "a")
	next := undecided()
	next.Promised.Time++
	if err := withRoom(t, 0, func() error { return s.KeepMembership(next) }); err == nil {
		t.Error("it is kept")
	}
	shut(t, s)
	if c, err := state.Inspect(dir); err != nil || c.Record.Promised != undecided().Promised {
		t.Errorf("%+v, %v", c.Record, err)
	}
}
