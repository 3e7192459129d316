package partition_test

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/partition"
)

func Example() {
	locks, err := client.New(client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer locks.Close()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	err = partition.Run(ctx, locks, "orders", 16, func(ctx context.Context, p int, hold *conch.Hold) error {
		return processOrders(ctx, p, hold.Token())
	})
	if err != nil {
		log.Print(err)
	}
}

// processOrders stands for the work on one partition, which goes on until ctx ends.
func processOrders(ctx context.Context, _ int, _ conch.Token) error {
	<-ctx.Done()
	return ctx.Err()
}
