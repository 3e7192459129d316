// Command migration brings a SQLite database up to date. Start it on as many machines as you
// like, by cron or with each release: one at a time works, the others find it done.
//
//	migration app.db
//
// The peer on this machine is asked for the lock (conch init), and only if steps are missing. All
// versions use one lock, whose long lease outlasts an outage. The fence refuses what comes from a
// migration that was paused for so long that another one has gone on.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"os"
	"time"

	_ "modernc.org/sqlite"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/fence"
)

// steps lead from an empty database to today's. Add new ones at the end.
var steps = []string{
	`CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT NOT NULL)`,
	`ALTER TABLE users ADD COLUMN email TEXT`,
	`CREATE UNIQUE INDEX users_email ON users (email)`,
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: migration DATABASE")
	}
	peers, err := client.New(client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer peers.Close()
	db, err := sql.Open("sqlite", os.Args[1]+"?_pragma=busy_timeout(5000)")
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	done, err := migrate(context.Background(), peers, db)
	if err != nil {
		log.Fatal(err)
	}
	log.Printf("%d of %d steps were left to do", done, len(steps))
}

// migrate takes the steps that are left, and returns how many that were.
func migrate(ctx context.Context, locks conch.Locks, db *sql.DB) (done int, err error) {
	// An up-to-date program waits neither for a later version's migration nor for a peer.
	version, err := readVersion(ctx, db)
	if err != nil || version >= len(steps) {
		return 0, err
	}

	err = locks.Mutex("migration").DoHold(ctx, func(ctx context.Context, hold *conch.Hold) (err error) {
		done, err = takeSteps(ctx, hold, db)
		return err
	}, conch.WithLease(2*time.Minute), conch.WithWait(10*time.Minute))
	return done, err
}

// takeSteps does the work of migrate under the lock. Each step commits together with its number.
func takeSteps(ctx context.Context, hold *conch.Hold, db *sql.DB) (done int, err error) {
	if err := fence.CreateTable(ctx, db); err != nil {
		return 0, err
	}

	// Another program may have taken steps while this one waited.
	version, err := readVersion(ctx, db)
	if err != nil {
		return 0, err
	}

	for ; version < len(steps); version++ {
		err := fence.With(hold).InTx(ctx, db, nil, func(tx *sql.Tx) error {
			if _, err := tx.ExecContext(ctx, steps[version]); err != nil {
				return err
			}
			_, err := tx.ExecContext(ctx, fmt.Sprintf(`PRAGMA user_version = %d`, version+1))
			return err
		})
		if err != nil {
			return done, fmt.Errorf("step %d: %w", version+1, err)
		}
		done++
	}
	return done, nil
}

// readVersion returns how many steps the database has.
func readVersion(ctx context.Context, db *sql.DB) (version int, err error) {
	err = db.QueryRowContext(ctx, `PRAGMA user_version`).Scan(&version)
	return version, err
}
