package service

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/conchlock/conch"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// A client keeps many holds by renewals alone, and still learns of the end of one.
func TestClientKeepsListing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := join(t)
		s, _ := serveInMemory(t, peer)
		var latest atomic.Uint64
		keepAlive := s.direct.unary[conchv1connect.LocksKeepAliveProcedure]
		s.direct.unary[conchv1connect.LocksKeepAliveProcedure] = func(ctx context.Context, request []byte) (proto.Message, error) {
			answer, err := keepAlive(ctx, request)
			latest.Store(answer.(*conchv1.KeepAliveResponse).GetListing())
			return answer, err
		}
		c := dialInMemory(t, s)
		var holds []*conch.Hold
		for i := range 48 {
			hold, err := c.Mutex(fmt.Sprint(i)).Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			holds = append(holds, hold)
		}
		listings := func(after time.Duration) uint64 {
			<-time.After(after)
			synctest.Wait()
			return latest.Load()
		}
		if before, after := listings(conch.DefaultTTL), listings(10*conch.DefaultTTL); before == 0 || after != before {
			t.Errorf("nothing has changed, and the listing went from %d to %d", before, after)
		}
		if _, err := peer.EndHold(t.Context(), "5", holds[5].Token(), conch.Request{By: "ops", Reason: "test"}); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
		for i, hold := range holds {
			if ended := hold.Context().Err() != nil; ended != (i == 5) {
				t.Errorf("hold %d has ended: %t", i, ended)
			}
		}
	})
}
