//go:build unix

package command

import (
	"os"
	"testing"
)

// The parent of a process is found.
func TestParentOf(t *testing.T) {
	t.Parallel()
	if got := parentOf(os.Getpid()); got != os.Getppid() {
		t.Errorf("%d, want %d", got, os.Getppid())
	}
}
