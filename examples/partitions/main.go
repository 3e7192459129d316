// Command partitions spreads 16 partitions over its running replicas. Start it several times, and stop or
// kill some of the processes to see their partitions move.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/partition"
)

func main() {
	locks, err := client.New(client.Config{})
	if err != nil {
		log.Fatal(err)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err = partition.Run(ctx, locks, "orders", 16, work)
	stop()
	if err := errors.Join(err, locks.Close()); err != nil {
		log.Fatal(err)
	}
}

// work runs for as long as this replica owns a partition.
func work(ctx context.Context, p int, hold *conch.Hold) error {
	log.Printf("partition %d is mine, with token %d", p, hold.Token())
	<-ctx.Done() // Real work passes the token to its database; see package fence.
	log.Printf("partition %d is no longer mine", p)
	return nil
}
