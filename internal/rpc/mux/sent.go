package mux

import "context"

type sentKey struct{}

// WhenSent returns a context with which Client.Call calls f before it waits for the answer. By then, no
// later call on the same connection can reach the server first.
func WhenSent(ctx context.Context, f func()) context.Context {
	return context.WithValue(ctx, sentKey{}, f)
}

func noteSent(ctx context.Context) {
	if f, ok := ctx.Value(sentKey{}).(func()); ok {
		f()
	}
}
