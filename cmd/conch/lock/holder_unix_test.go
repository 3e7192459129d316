//go:build unix

package lock

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/conchtest"
)

// A job that gives up is told who holds its lock, and not which peers its request was sent to.
func TestJobIsToldTheHolder(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	conchtest.Holding(t, addr)
	p, err := parse(t.Context(), io.Discard, "x", []string{"--addr", addr})
	if err != nil {
		t.Fatal(err)
	}
	c := newContender(p.teller, p.request, &p.flags.source, patience{})
	failed := &conch.LockError{Lock: "x", Err: fmt.Errorf("%w (waits for b)", conch.ErrNotAcquired), WaitsFor: []string{"b"}}
	if got := c.notAcquired(t.Context(), failed).Error(); !strings.Contains(got, "; held by ") || strings.Contains(got, "waits for") {
		t.Error(got)
	}
}
