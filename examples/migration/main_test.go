package main

import (
	"database/sql"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch/conchtest"
)

// Migrations that are started at the same time take each step once between them.
func TestMigrate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := conchtest.NewInvited(t, 1).Peer("a")
		path := filepath.Join(t.TempDir(), "app.db")
		var all atomic.Int64
		var running sync.WaitGroup
		for range 5 {
			running.Go(func() {
				db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(5000)")
				if err != nil {
					t.Error(err)
					return
				}
				defer db.Close()
				done, err := migrate(t.Context(), peer, db)
				if err != nil {
					t.Error(err)
				}
				all.Add(int64(done))
			})
		}
		running.Wait()
		if n := all.Load(); n != int64(len(steps)) {
			t.Errorf("%d steps were taken, and there are %d", n, len(steps))
		}
	})
}

// A program that is up to date starts while a later version migrates.
func TestUpToDateTakesNoLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := conchtest.NewInvited(t, 1).Peer("a")
		db, err := sql.Open("sqlite", filepath.Join(t.TempDir(), "app.db"))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		if _, err := migrate(t.Context(), peer, db); err != nil {
			t.Fatal(err)
		}

		later, err := peer.Mutex("migration").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer later.Unlock()
		if done, err := migrate(t.Context(), peer, db); done != 0 || err != nil {
			t.Errorf("took %d steps, with %v", done, err)
		}
	})
}
