package trace

import (
	"context"
	"log/slog"
)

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

type progressKey struct{}

// Progress returns the context for a log record that tells how a cluster forms. Such a record is no
// warning, but a user at a terminal wants to see it.
func Progress(ctx context.Context) context.Context {
	return context.WithValue(ctx, progressKey{}, true)
}

// IsProgress reports whether a context comes from Progress.
func IsProgress(ctx context.Context) bool { return ctx.Value(progressKey{}) != nil }
