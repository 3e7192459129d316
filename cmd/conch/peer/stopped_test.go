package peer

import (
	"errors"
	"fmt"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/peer/state"
)

// The service's unit restarts a peer unless its exit code is exit.Misused or exit.Removed.
func TestOnlyAnUnmarkedOldCopyIsNotRestarted(t *testing.T) {
	unmarked := fmt.Errorf("%w: no space", state.ErrUnmarked)
	for name, c := range map[string]struct {
		cause, closing error
		restarts       bool
	}{
		"marked":          {state.ErrOldCopy, nil, true},
		"marked by Close": {unmarked, nil, true},
		"unmarked":        {unmarked, unmarked, false},
	} {
		err := stopped(c.cause, c.closing)
		coded, _ := errors.AsType[exit.Error](err)
		if restarts := coded.Code != exit.Misused; err == nil || restarts != c.restarts {
			t.Errorf("%s: got %v with the code %d", name, err, coded.Code)
		}
	}
}
