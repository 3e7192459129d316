package conch_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/conchlock/conch"
)

// migrateAtStart returns nil when the database has all steps that this version needs. All versions use
// one lock, and the database itself records its steps. Another replica may take those steps while this
// one waits, so migrate must read that record again.
func migrateAtStart(ctx context.Context, locks conch.Locks, upToDate func(context.Context) bool, migrate func(context.Context, conch.Token) error) error {
	if upToDate(ctx) {
		return nil
	}
	return locks.Mutex("migrate").Do(ctx, migrate, conch.WithLease(2*time.Minute))
}

// Every replica checks the database at every start, and one at a time takes the missing steps.
func Example_migration() {
	locks, leave := joinLocal() // or a client, from client.New
	defer leave()

	const needed = 2
	taken := 0 // A real program reads this from a table of the database.
	upToDate := func(context.Context) bool { return taken >= needed }
	migrate := func(context.Context, conch.Token) error {
		for ; taken < needed; taken++ {
			fmt.Println("taking step", taken+1)
		}
		return nil
	}

	for start := 1; start <= 2; start++ {
		if err := migrateAtStart(context.Background(), locks, upToDate, migrate); err != nil {
			log.Print(err)
			return
		}
		fmt.Println("start", start, "can use the database")
	}
	// Output:
	// taking step 1
	// taking step 2
	// start 1 can use the database
	// start 2 can use the database
}

// joinLocal starts a throwaway cluster, as conch init --local does. Notes and jobs need its
// directory, and a long lease needs a cluster from Init.
func joinLocal() (peer *conch.Peer, leave func()) {
	dir, err := os.MkdirTemp("", "conch")
	if err != nil {
		log.Fatal(err)
	}
	cfg := conch.Config{Name: "a", Dir: dir, Local: true}
	if _, err := conch.Init(context.Background(), cfg); err != nil {
		log.Fatal(err)
	}
	peer, err = conch.Join(context.Background(), cfg)
	if err != nil {
		log.Fatal(err)
	}
	return peer, func() {
		peer.Close()
		os.RemoveAll(dir)
	}
}
