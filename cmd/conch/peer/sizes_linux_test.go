package peer

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/server/daemon"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// A voter with a full store fits twice into the memory limit and the volume that it gets in
// Kubernetes. The garbage collector may double the heap, and a file has free pages.
func TestFullStoreFitsPod(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	const manifest = "../../../packaging/kubernetes/conch.yaml"
	limit, volume := mebibytes(t, manifest, `limits: \{memory:`), mebibytes(t, manifest, "storage:")
	for _, size := range []int{50, 2100, 4096} {
		t.Run(fmt.Sprint(size, " bytes"), func(t *testing.T) {
			dir := t.TempDir()
			fillStore(t, dir, size)
			p, _ := conchtest.Alone(t, "--dir", dir, "--socket", daemon.NoSocket)
			memory, disk := mebibytes(t, fmt.Sprintf("/proc/%d/status", p.Process.Pid), "VmHWM:"), 0
			files, err := filepath.Glob(filepath.Join(dir, "*"))
			if err != nil {
				t.Fatal(err)
			}
			for _, file := range files {
				info, err := os.Stat(file)
				if err != nil {
					t.Fatal(err)
				}
				disk += int(info.Size() >> 20)
			}
			t.Logf("memory: %d of %d MiB; disk: %d of %d MiB", memory, limit, disk, volume)
			if 2*memory > limit || 2*disk > volume {
				t.Error("the pod is too small")
			}
		})
	}
}

// fillStore gives peer a as many memos of one size as relay lets a voter keep.
func fillStore(t *testing.T, dir string, size int) {
	t.Helper()
	const room, overhead = 64 << 20, 100 + len("lock-0000000")
	s, err := state.Open(dir, "a", state.Moment{Wall: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	list := make([]algo.LockMemo, room/(overhead+size))
	for i := range list {
		list[i] = algo.LockMemo{Lock: fmt.Sprintf("lock-%07d", i), Memo: algo.Memo{Number: 1, Text: strings.Repeat("x", size)}}
	}
	if err := s.Store(list); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// mebibytes returns the size that follows a pattern in a file.
func mebibytes(t *testing.T, file, pattern string) int {
	t.Helper()
	text, err := os.ReadFile(file)
	found := regexp.MustCompile(pattern + `\s*([0-9]+) ?(kB|Mi|Gi)`).FindStringSubmatch(string(text))
	if found == nil {
		t.Fatalf("%s has no %s: %v", file, pattern, err)
	}
	n, err := strconv.Atoi(found[1])
	if err != nil {
		t.Fatal(err)
	}
	return n << map[string]int{"kB": 0, "Mi": 10, "Gi": 20}[found[2]] >> 10
}
