package trace

import "log/slog"

// Routine returns an attribute that marks a log record as one that a short log may leave out: the
// record accompanies every join and restart, or its news is also reported in another way. The
// attribute resolves to an empty group, which handlers do not print.
func Routine() slog.Attr { return slog.Any("", routine{}) }

type routine struct{}

func (routine) LogValue() slog.Value { return slog.GroupValue() }

// IsRoutine reports whether an attribute comes from Routine.
func IsRoutine(a slog.Attr) bool {
	_, ok := a.Value.Any().(routine)
	return ok
}
