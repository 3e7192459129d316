package mutextest

import (
	"errors"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

// Answered makes a call until all peers have answered it: on a busy machine one may take
// longer than the others wait for it.
func Answered(call func() (view.Holder, error)) (view.Holder, error) {
	for {
		if h, err := call(); !errors.Is(err, conch.ErrSilent) {
			return h, err
		}
	}
}

// Seen looks until all peers have answered, for the same reason.
func Seen(look func() (view.View, error)) (view.View, error) {
	for {
		if v, err := look(); err != nil || len(v.Silent) == 0 {
			return v, err
		}
	}
}
