package cmdjob

import (
	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/hold/locker"
)

// Explain gives conch history the reason for the Unlock that follows. An empty reason says nothing. The
// argument lost is as in locker.Ending.
func Explain(h *conch.Hold, reason string, lost bool) {
	inner, _ := partsOf(h)
	if e, ok := inner.(locker.Explainer); ok && reason != "" {
		e.Explain(locker.Ending{Reason: reason, Lost: lost})
	}
}
