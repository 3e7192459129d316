package board

import (
	"github.com/conchlock/conch/internal/hold/quota"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// One client can watch maxWatched locks at a time, and others keptWatched more. Look and Steer do not
// count: they end soon, and operators need them most when many callers wait and watch.
const (
	maxWatched  = 256
	keptWatched = 64
)

// tally counts the calls of Watch for each lock.
type tally map[string]int

func (t tally) drop(lock string) {
	if t[lock]--; t[lock] == 0 {
		delete(t, lock)
	}
}

// reserve counts a client's call of Watch until release is called.
func (b *Board) reserve(client, lock string) (release func(), err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	limit, own := quota.Limit{Max: maxWatched + keptWatched, Kept: keptWatched}, b.watchedBy[client]
	switch isNew := b.watched[lock] == 0; {
	case own[lock] > 0:
	case isNew && len(b.watched) >= limit.Max:
		return nil, fault.Errorf(fault.ErrTooMany, "%d locks are watched at this peer, and that is the limit", limit.Max)
	case len(own) >= maxWatched || isNew && limit.Exceeded(len(own), len(b.watched)):
		return nil, fault.Errorf(fault.ErrTooMany, "this client watches %d locks at the peer, and the rest is kept for others: watch all locks with one call instead", len(own))
	case own == nil:
		own = make(tally)
		b.watchedBy[client] = own
	}
	b.watched[lock]++
	own[lock]++
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.watched.drop(lock)
		if own.drop(lock); len(own) == 0 {
			delete(b.watchedBy, client)
		}
	}, nil
}
