package memo

import (
	"context"
	"crypto/sha256"
	"errors"

	"google.golang.org/protobuf/proto"
)

// Access is how the holder of a lock reads and replaces what it remembers.
type Access struct {
	Recall func(context.Context) (*Memo, error)
	Keep   func(context.Context, *Memo) error
	Turn   chan struct{} // has room for one caller, who changes the memo
}

// Change reads the memo, lets change edit it, and keeps the result.
func (a Access) Change(ctx context.Context, change func(*Memo) error) error {
	select {
	case a.Turn <- struct{}{}:
		defer func() { <-a.Turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	m, err := a.Recall(ctx)
	if err != nil {
		return err
	}
	if err := change(m); err != nil {
		return err
	}
	return a.Keep(ctx, m)
}

// ErrStale means that a memo has changed since it was read.
var ErrStale = errors.New("the memo has changed since it was read")

// Digest returns bytes that change with the content of m.
func (m *Memo) Digest() []byte {
	encoded, _ := proto.Marshal(&m.kept) // It was decoded, so it can be encoded.
	sum := sha256.Sum256(encoded)
	return sum[:]
}
