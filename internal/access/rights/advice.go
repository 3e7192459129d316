package rights

import (
	"slices"

	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/view"
)

// AskOperator is the advice that takes the place of a forced unlock for those who lack the right to it.
const AskOperator = "You may not end this hold. If it has to end, ask an operator of the cluster"

// Advise returns the steps about a lock as they are shown to somebody with these rights: it does not offer a
// forced unlock that the peer would refuse.
func (r *Rights) Advise(lock string, steps ...view.Action) []view.Action {
	if r.Allow(End, lock) {
		return steps
	}

	steps = slices.Clone(steps)
	for i, step := range steps {
		if words.IsForceUnlock(step.Command) {
			steps[i] = view.Action{To: AskOperator}
		}
	}
	return steps
}

// Limited is implemented by sources of views that know the rights of their credential.
type Limited interface {
	// Rights returns nil if there is no limited credential.
	Rights() *Rights
}

// Of returns the rights of a source, or nil unless it is Limited.
func Of(source any) *Rights {
	if limited, ok := source.(Limited); ok {
		return limited.Rights()
	}
	return nil
}
