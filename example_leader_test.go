package conch_test

import (
	"context"
	"fmt"
	"log"

	"github.com/conchlock/conch"
)

// lead calls work whenever this replica becomes the leader. The note tells others where the leader is.
func lead(ctx context.Context, locks conch.Locks, address string, work func(context.Context, conch.Token) error) error {
	return locks.Lead(ctx, "scheduler", func(ctx context.Context, hold *conch.Hold) error {
		if err := hold.SetNote(ctx, []byte(address)); err != nil {
			return err
		}
		return work(ctx, hold.Token())
	})
}

// Every replica is a candidate, and one at a time works.
func Example_leader() {
	locks := join() // or a client, from client.New
	defer locks.Close()

	err := lead(context.Background(), locks, "10.0.0.1:8080", func(context.Context, conch.Token) error {
		fmt.Println("leading")
		return nil // A real leader works until its context ends.
	})
	if err != nil {
		log.Print(err)
	}
	// Output: leading
}
