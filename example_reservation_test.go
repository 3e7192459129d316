package conch_test

import (
	"context"
	"errors"
	"log"
	"os/exec"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

// The export keeps its lock through an outage of up to about four and a half minutes.
func ExampleWithLease() {
	locks, err := client.New(client.Config{}) // Unlike Dial, New lets Do wait for a peer that is restarting.
	if err != nil {
		log.Fatal(err)
	}
	defer locks.Close()

	err = locks.Mutex("export").Do(context.Background(), func(ctx context.Context, token conch.Token) error {
		return exec.CommandContext(ctx, "./export.sh").Run()
	}, conch.WithLease(5*time.Minute))
	if err != nil {
		log.Print(err)
	}
}

// Each of the three calls could be made by another program, on another machine.
func ExampleReservation() {
	ctx := context.Background()
	locks, err := client.Dial(ctx, client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer locks.Close()

	deploy := locks.Mutex("deploy")
	if err := deploy.Reservation("build-17").Acquire(ctx, 30*time.Minute); err != nil {
		log.Print(err)
		return
	}
	stepErr := deploy.Do(ctx, func(ctx context.Context, token conch.Token) error {
		return exec.CommandContext(ctx, "./migrate.sh").Run()
	}, conch.WithOwner("build-17"))
	// Release the lock even if ctx has ended.
	cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	_, err = deploy.Reservation("build-17").Release(cleanup)
	if err := errors.Join(stepErr, err); err != nil {
		log.Print(err)
	}
}
