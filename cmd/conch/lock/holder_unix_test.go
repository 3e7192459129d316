//go:build unix

package lock

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
)

// A job that gives up is told who holds its lock, and not which peers its request was sent to.
func TestJobIsToldTheHolder(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	conchtest.Holding(t, addr)
	var o lockOptions
	o.local.Add(new(cobra.Command))
	o.local.Addr, o.codeNotAcquired = addr, exit.NotAcquired
	failed := &conch.LockError{Lock: "x", Err: fmt.Errorf("%w (waits for b)", conch.ErrNotAcquired), WaitsFor: []string{"b"}}
	if got := o.notAcquired(t.Context(), "x", failed).Error(); !strings.Contains(got, "; held by ") || strings.Contains(got, "waits for") {
		t.Error(got)
	}
}
