package conch_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/conchlock/conch"
)

// However many machines try it, the invoices of a month are sent once.
func ExampleOnce() {
	peer, leave := joinLocal()
	defer leave()

	for _, month := range []string{"2026-11", "2026-11", "2026-12"} {
		err := peer.Mutex("invoices").Do(context.Background(), func(context.Context, conch.Token) error {
			fmt.Println("sending the invoices for", month)
			return nil
		}, conch.Once(month))
		if errors.Is(err, conch.ErrDone) {
			fmt.Println(month, "is done already")
		} else if err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// sending the invoices for 2026-11
	// 2026-11 is done already
	// sending the invoices for 2026-12
}

// The leader publishes its address in the note of the lock, where every peer can find it.
func ExamplePeer_Lead() {
	peer := join()
	defer peer.Close()

	err := peer.Lead(context.Background(), "scheduler", func(ctx context.Context, hold *conch.Hold) error {
		if err := hold.SetNote(ctx, []byte("10.0.0.1:8080")); err != nil {
			return err
		}
		leader, err := peer.Leader(ctx, "scheduler")
		if err != nil {
			return err
		}
		fmt.Println(leader.Peer, "leads and serves at", leader.Note)
		return nil // A real leader works until ctx ends.
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: a leads and serves at 10.0.0.1:8080
}
