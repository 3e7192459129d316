package conch_test

import (
	"context"
	"errors"
	"log"

	"github.com/conchlock/conch"
)

// awaitVoters returns when the cluster survives the failure of any one machine.
func awaitVoters(ctx context.Context, peer *conch.Peer) error {
	formed := errors.New("the cluster has formed")
	err := peer.WatchPeers(ctx, func(s conch.Status) error {
		if s.Health.Survives >= 1 {
			return formed
		}
		return nil
	})
	if errors.Is(err, formed) {
		return nil
	}
	return err
}

// A new cluster depends on its first machine until two more have their votes. This replica waits for that.
func ExamplePeer_WatchPeers() {
	ctx := context.Background()
	peer, err := conch.Join(ctx, conch.Config{Dir: "/var/lib/billing/conch", Invitation: "the founding file"})
	if err != nil {
		log.Fatal(err)
	}
	defer peer.Close()

	if err := awaitVoters(ctx, peer); err != nil {
		log.Print(err)
	}
}
