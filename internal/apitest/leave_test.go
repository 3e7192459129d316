package apitest

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
)

// A client that is inside nearly all the time loses no hold when its peer leaves the cluster. The lock's
// token rests at that peer, so the peer could go on granting it without the voters.
func TestLeavingPeerEndsNoShortHold(t *testing.T) {
	for phase := range 5 { // It matters how much of the token's lease is left.
		t.Run(fmt.Sprint("phase=", phase), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { leaveUnderLoad(t, 10*time.Second+time.Duration(phase)*600*time.Millisecond) })
		})
	}
}

func leaveUnderLoad(t *testing.T, after time.Duration) {
	cluster := conchtest.NewInvited(t, 4)
	mutex := cluster.Client("a,b,c").Mutex("x")
	end := time.Now().Add(after + 15*time.Second)

	var requests sync.WaitGroup
	defer requests.Wait()
	requests.Go(func() {
		for time.Now().Before(end) {
			err := mutex.Do(t.Context(), func(context.Context, conch.Token) error {
				<-time.After(23 * time.Millisecond)
				return nil
			})
			if err != nil {
				t.Errorf("a request has failed: %v", err)
				return
			}
		}
	})

	<-time.After(time.Second + after)
	leaver := cluster.Peer("a")
	if _, err := leaver.Leave(t.Context(), conch.Request{By: "operator"}); err != nil {
		t.Error(err)
		return
	}
	<-leaver.Done()
	cluster.Stop("a") // The daemon closes a peer that has ended.
}
