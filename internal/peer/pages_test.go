package peer_test

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/records"
	"github.com/conchlock/conch/internal/sys/env"
)

// roomierStore is the store of a voter whose full pages have one more memo.
type roomierStore struct {
	records.Store
	texts *atomic.Int64 // how many pages it has sent with their texts
}

func (s roomierStore) List(ctx context.Context, q algo.Query) (algo.Page, error) {
	if !q.Bare {
		s.texts.Add(1)
	}
	page, err := s.Store.List(ctx, q)
	if err != nil || !page.More {
		return page, err
	}

	q.After, q.Room = page.List[len(page.List)-1].Lock, 1
	next, err := s.Store.List(ctx, q)
	page.List, page.More = append(page.List, next.List...), next.More
	return page, err
}

// On a slow link, the texts of a whole page would not arrive in time.
func TestVotersThatAgreeSendNoTextsForLongerPages(t *testing.T) {
	const notes = algo.MaxPage/conch.MaxNote + 10
	invited(t, quick(), "bc", func(f *fleet) {
		ctx, a := f.t.Context(), f.peers["a"]
		for i := range notes {
			if err := a.SetNote(ctx, fmt.Sprint("note/", i), 0, make([]byte, conch.MaxNote), byOperator); err != nil {
				f.t.Fatal(err)
			}
		}
		pass(replaceAfter) // All voters store the last note meanwhile.
		want := must(a.Backup(ctx, io.Discard, byOperator))

		var texts atomic.Int64
		cluster := env.Open(a).Records
		remote := cluster.Remote
		cluster.Remote = func(name algo.PeerName) records.Store { return roomierStore{remote(name), &texts} }

		saved, err := a.Backup(ctx, io.Discard, byOperator)
		if err != nil || saved != want || texts.Load() != 0 {
			f.t.Errorf("the backup has %d of %d locks, and has asked for %d pages with texts: %v", saved, want, texts.Load(), err)
		}
	})
}
