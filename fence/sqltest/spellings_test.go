package sqltest

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/conchlock/conch/fence"
)

var levels = []sql.IsolationLevel{sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable}

// manualSQL is the check that docs/fence.md has for other languages.
const manualSQL = `INSERT INTO conch_fence (lock, token) VALUES ($1, $2)
ON CONFLICT (lock) DO UPDATE SET token = excluded.token WHERE conch_fence.token <= excluded.token`

// execute runs a statement, and reports whether it has changed a row.
func execute(t *testing.T, db *sql.DB, statement string, args ...any) bool {
	t.Helper()
	result, err := db.ExecContext(t.Context(), statement, args...)
	if err != nil {
		t.Fatal(err)
	}
	rows, err := result.RowsAffected()
	if err != nil {
		t.Fatal(err)
	}
	return rows > 0
}

// Checks of different locks do not fail each other, at the first write or later, even if
// PostgreSQL knows that the table is small.
func TestUnrelatedLocks(t *testing.T) {
	db := openPostgres(t)
	if err := fence.CreateTable(t.Context(), db); err != nil {
		t.Fatal(err)
	}

	for _, level := range levels {
		for token := fence.Token(1); token <= 2; token++ {
			execute(t, db, "ANALYZE conch_fence")

			var open []*sql.Tx
			for _, name := range []string{"a", "b", "c ", "d ", "z\u00fcrich", "mu\u0308nchen"} {
				tx, err := db.BeginTx(t.Context(), &sql.TxOptions{Isolation: level})
				if err != nil {
					t.Fatal(err)
				}
				open = append(open, tx)
				if err := fence.Check(t.Context(), tx, level.String()+name, token); err != nil {
					t.Errorf("%v, token %d: %v", level, token, err)
				}
			}

			for _, tx := range open {
				if err := tx.Commit(); err != nil {
					t.Errorf("%v, token %d: %v", level, token, err)
				}
			}
		}
	}
}

// A writer that spells the name differently cannot get between a check and its commit.
func TestOtherSpellingWaits(t *testing.T) {
	db := openPostgres(t)
	if err := fence.CreateTable(t.Context(), db); err != nil {
		t.Fatal(err)
	}

	for _, level := range levels {
		name := level.String()
		err := fence.InTx(t.Context(), db, &sql.TxOptions{Isolation: level}, name, 40, func(*sql.Tx) error {
			impatient, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			if _, err := db.ExecContext(impatient, manualSQL, name+" ", 41); err == nil {
				t.Errorf("%v: token 41 is accepted while token 40 writes", level)
			}
			return nil
		})
		if err != nil {
			t.Errorf("%v: %v", level, err)
		}
	}
}

// The manual's statement knows only the spelling that it is given, so Check must raise that row.
func TestManualStatementSeesTypedNames(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *sql.DB) {
		for _, typed := range []string{"zu\u0308rich", "nightly ", "a\u00a0b"} {
			execute(t, db, manualSQL, typed, 41)

			err := fence.With(sharer{typed, 43, 42}).InTx(t.Context(), db, nil, func(*sql.Tx) error { return nil })
			if err != nil {
				t.Fatal(err)
			}

			if execute(t, db, manualSQL, typed, 41) {
				t.Errorf("%+q: token 41 is accepted after a later hold has written", typed)
			}
			if !execute(t, db, manualSQL, typed, 42) {
				t.Errorf("%+q: token 42 is refused, although its hold shares the lock", typed)
			}
		}
	})
}
