package conch

import (
	"context"
	"runtime"
	"testing"
	"time"
)

// The function relies on the printed names of contexts, which any release of Go may change. Work that is
// detached from a hold would then get ErrSelfDeadlock, and not wait its turn.
func TestDetachments(t *testing.T) {
	type key struct{}
	wrappers := map[string]func(context.Context) (context.Context, func()){
		"WithValue": func(ctx context.Context) (context.Context, func()) {
			return context.WithValue(ctx, key{}, 1), func() {}
		},
		"WithCancel":  func(ctx context.Context) (context.Context, func()) { return context.WithCancel(ctx) },
		"WithTimeout": func(ctx context.Context) (context.Context, func()) { return context.WithTimeout(ctx, time.Hour) },
		"a hold":      func(ctx context.Context) (context.Context, func()) { return new(Hold).within(ctx), func() {} },
	}

	for name, wrap := range wrappers {
		ctx := context.Background()
		for want := range 3 {
			wrapped, cancel := wrap(ctx)
			t.Cleanup(cancel)
			if got := detachments(wrapped); got != want {
				t.Errorf("after %s, detachments counts %d calls of WithoutCancel, want %d: %s names the context %q", name, got, want, runtime.Version(), wrapped)
			}
			ctx = context.WithoutCancel(wrapped)
		}
	}
}
