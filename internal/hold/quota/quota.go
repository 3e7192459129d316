// Package quota keeps one client from using up what all clients of a peer share.
package quota

import "context"

// Few is how many of anything a client can have as long as the peer has any left.
const Few = 16

// Limit bounds something that clients share. Anybody can have all but the last Kept of Max. Of those, a
// client gets another one only while it has fewer than Few, or fewer than are left.
type Limit struct{ Max, Kept int }

// Exceeded reports whether the rest is kept from a client that has own of the total. It does not report
// that the total has reached Max, which callers say in other words.
func (l Limit) Exceeded(own, total int) bool {
	return total >= l.Max-l.Kept && own >= max(Few, l.Max-total)
}

type clientKey struct{}

// WithClient returns a context whose calls count for the client with that name.
func WithClient(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, clientKey{}, name)
}

// Client returns the name that WithClient has set. It is empty for the program that embeds the peer.
func Client(ctx context.Context) string {
	name, _ := ctx.Value(clientKey{}).(string)
	return name
}
