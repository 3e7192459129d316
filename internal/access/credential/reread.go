package credential

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// readTime bounds the wait for a file system that hangs.
const readTime = 2 * time.Second

// Rereader reads the file of a running client again. It is safe for concurrent use.
type Rereader struct {
	path string

	mu      sync.Mutex
	reading *reading // the read that is under way, or nil
}

// reading is shared by its callers, so that a file system that hangs blocks only one thread.
type reading struct {
	done  chan struct{}
	found Credential
	err   error
}

// NewRereader returns nil unless path leads to a regular file, because a pipe or a terminal can be read
// only once. It resolves no symbolic link, because Kubernetes replaces a secret by changing one.
func NewRereader(path string) *Rereader {
	full, err := filepath.Abs(path) // The program may change its directory.
	if path == "" || err != nil || checkRegular(full) != nil {
		return nil
	}
	return &Rereader{path: full}
}

func checkRegular(path string) error {
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", path)
	}
	return err
}

// Path returns the absolute path of the file.
func (r *Rereader) Path() string { return r.path }

// Read returns the credential that the file has now.
func (r *Rereader) Read(ctx context.Context) (Credential, error) {
	running := r.begin()
	select {
	case <-running.done:
		return running.found, running.err
	case <-ctx.Done():
		return Credential{}, context.Cause(ctx)
	case <-time.After(readTime):
		return Credential{}, fmt.Errorf("reading %s takes longer than %s", r.path, readTime)
	}
}

// begin returns the read that is under way, and starts one if there is none.
func (r *Rereader) begin() *reading {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reading == nil {
		r.reading = &reading{done: make(chan struct{})}
		go r.run(r.reading)
	}
	return r.reading
}

func (r *Rereader) run(into *reading) {
	into.err = checkRegular(r.path)
	if into.err == nil {
		into.found, into.err = Read(r.path)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.reading = nil
	close(into.done)
}
