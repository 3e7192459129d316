package conch_test

import (
	"context"
	"errors"
	"log"
	"os"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

// Cron starts this program on every machine at 03:00, and one of them makes the report. If that fails,
// the others get ErrNoAttempts. In a cluster from conch init, the lease lets the run survive an outage.
func Example() {
	ctx := context.Background()
	locks, err := client.Dial(ctx, client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer locks.Close()

	err = locks.Mutex("report").Do(ctx, func(ctx context.Context, token conch.Token) error {
		log.Printf("making the report, with token %d", token)
		return ctx.Err()
	}, conch.Schedule("0 3 * * *", "Europe/Berlin"), conch.WithLease(5*time.Minute))
	if err != nil && !errors.Is(err, conch.ErrDone) {
		log.Print(err) // The job's record lacks the text of the error.
	}
}

// Every replica of a service runs the same code at every start. The invitation is a reusable one
// from conch invite --reusable, or the file from conch invite --new-cluster.
func ExampleJoin() {
	invitation, err := os.ReadFile("/run/secrets/conch")
	if err != nil {
		log.Fatal(err)
	}
	peer, err := conch.Join(context.Background(), conch.Config{Dir: "/var/lib/billing/conch", Invitation: string(invitation)})
	if err != nil {
		log.Fatal(err)
	}
	defer peer.Close()
}
