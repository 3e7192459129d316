package fault

import (
	"errors"
	"fmt"
)

// loss is an ErrLost with a reason.
type loss struct {
	kind error // ErrLost, or an error that wraps it
	why  error
}

// Lost returns an error that wraps ErrLost, and continues its text with a reason.
func Lost(format string, args ...any) error { return &loss{ErrLost, fmt.Errorf(format, args...)} }

// Revoked is Lost for an error that also wraps ErrRevoked.
func Revoked(why error) error { return &loss{ErrRevoked, why} }

func (l *loss) Error() string   { return fmt.Sprintf("%v: %v", ErrLost, l.why) }
func (l *loss) Unwrap() []error { return []error{l.kind, l.why} }

// WhyLost returns the reason that was given to Lost or Revoked, for a sentence that already says that
// the hold is lost. It returns any other error unchanged.
func WhyLost(err error) error {
	if l, ok := errors.AsType[*loss](err); ok {
		return l.why
	}
	return err
}
