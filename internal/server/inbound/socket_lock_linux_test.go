package inbound

import (
	"os"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// A directory that the peer may not write to is named as the cause. In a container, that is
// often a mount that belongs to root.
func TestSocketInForeignDirectory(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "conch") // Other users cannot reach t.TempDir.
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Remove(dir) })
	if err := os.Chmod(dir, 0o555); err != nil {
		t.Fatal(err)
	}
	failed := make(chan error)
	go func() {
		runtime.LockOSThread()   // The thread ends with the goroutine.
		_ = unix.Setfsuid(65532) // Only root needs this, and only root may do it.
		_, err := lockSocket(dir + "/conch.sock")
		failed <- err
	}()
	if err := <-failed; err == nil || !strings.Contains(err.Error(), "may not create files in "+dir) {
		t.Errorf("got %v", err)
	}
}
