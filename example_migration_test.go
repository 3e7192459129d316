package conch_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/conchlock/conch"
)

// migrateOnce returns nil when the migration has succeeded, on this machine or on another. Each
// version has its own lock, because one lock remembers only its last 600 keys.
func migrateOnce(ctx context.Context, locks conch.Locks, version string, migrate func(context.Context, conch.Token) error) error {
	err := locks.Mutex("migrate/"+version).Do(ctx, migrate, conch.Once(version))
	if errors.Is(err, conch.ErrDone) {
		return nil
	}
	return err
}

// Every replica asks for the migration at every start, and only the first one runs it.
func Example_migration() {
	locks := join() // or a client, from client.New
	defer locks.Close()

	for start := 1; start <= 2; start++ {
		err := migrateOnce(context.Background(), locks, "42", func(context.Context, conch.Token) error {
			fmt.Println("migrating to version 42")
			return nil
		})
		if err != nil {
			log.Print(err)
			return
		}
		fmt.Println("start", start, "can use the database")
	}
	// Output:
	// migrating to version 42
	// start 1 can use the database
	// start 2 can use the database
}
