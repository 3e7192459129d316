package cron

import (
	"context"
	"sync"
)

// latest is a value that one goroutine replaces, and others follow.
type latest[T any] struct {
	mu      sync.Mutex
	value   T
	current context.Context
	outdate context.CancelFunc
}

func (l *latest[T]) set(value T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.outdate != nil {
		l.outdate()
	}
	l.value = value
	l.current, l.outdate = context.WithCancel(context.Background())
}

// get returns the value, and a context that ends when the value is replaced.
func (l *latest[T]) get() (T, context.Context) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.value, l.current
}
