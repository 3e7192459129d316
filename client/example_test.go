package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

func ExampleDial() {
	ctx := context.Background()
	locks, err := client.Dial(ctx, client.Config{Label: "the report tool"})
	if err != nil {
		log.Fatal(err)
	}
	defer locks.Close()

	hold, err := locks.Mutex("nightly-report").Lock(ctx)
	if err != nil {
		log.Fatal(err)
	}
	defer hold.Unlock()
	fmt.Println("inside, with token", hold.Token())
}

// This job waits for a peer that is restarting, survives an outage, and raises an alarm if it hangs.
func ExampleNew_job() {
	locks, err := client.New(client.Config{Label: "the nightly job"})
	if err != nil {
		log.Fatal(err)
	}
	defer locks.Close()

	err = locks.Mutex("nightly-report").Do(context.Background(), func(_ context.Context, token conch.Token) error {
		fmt.Println("writing the report, with token", token)
		return nil
	}, conch.Schedule("0 3 * * *", "Europe/Berlin"), conch.WithLease(5*time.Minute), conch.WithHungAfter(2*time.Hour))
	if err != nil && !errors.Is(err, conch.ErrDone) {
		log.Fatal(err)
	}
}

func ExampleNew() {
	peer, err := client.New(client.Config{}) // to look and to ask, no session is needed
	if err != nil {
		log.Fatal(err)
	}
	defer peer.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()

	seen, err := peer.Look(ctx, "nightly-report")
	if err != nil {
		log.Fatal(err)
	}
	if holder := seen.Lock("nightly-report").Holder; holder != nil {
		fmt.Printf("held by %s on %s\n", holder.Label, holder.Host)
		peer.AskHolder(ctx, "nightly-report", conch.Request{By: "the operator", Reason: "the disk is needed"})
	}
}
