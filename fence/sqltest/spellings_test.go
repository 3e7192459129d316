package sqltest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/conchlock/conch/fence"
	"github.com/conchlock/conch/internal/text/lockname"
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

// previousCheck is Check as release 0.14 has it, on the given table. It reports whether the
// token is accepted.
func previousCheck(t *testing.T, db *sql.DB, table string, h sharer) bool {
	t.Helper()
	name := lockname.Normal(h.lock)
	others := slices.Repeat([]any{""}, lockname.MaxSpellings)
	for i, other := range lockname.Spellings(h.lock) {
		others[i] = other
	}

	accepted := execute(t, db, fmt.Sprintf(`INSERT INTO %s AS f (lock, token)
SELECT CAST($1 AS TEXT), CAST($2 AS BIGINT)
WHERE NOT EXISTS (SELECT 1 FROM %[1]s WHERE lock IN ($3, $4, $5, $6, $7, $8) AND token > $9)
ON CONFLICT (lock) DO UPDATE
SET token = CASE WHEN f.token > excluded.token THEN f.token ELSE excluded.token END
WHERE f.token <= $9`, table), slices.Concat([]any{name, int64(h.lowest)}, others, []any{int64(h.token)})...)
	if accepted && h.lock != name {
		execute(t, db, "UPDATE "+table+" SET token = $1 WHERE lock = $2 AND token < $1", int64(h.lowest), h.lock)
	}
	return accepted
}

// Check and the check of 0.14 take turns on one table, and decide as 0.14 does alone on another.
// Both tables also get tokens under names as they are typed.
func TestBesidePreviousRelease(t *testing.T) {
	forms := []string{"z\u00fcrich%d", "zu\u0308rich%d", "z\u00fcrich%d ", " zu\u0308rich%d", "z\u00fcrich%d\u00a0"}

	eachDatabase(t, func(t *testing.T, db *sql.DB) {
		execute(t, db, "CREATE TABLE alone (lock TEXT NOT NULL PRIMARY KEY, token BIGINT NOT NULL)")
		rng := rand.New(rand.NewPCG(1, 2))
		outcomes := make(map[bool]int)

		for step := range 600 {
			token := fence.Token(3 + step%12 + rng.IntN(8))
			h := sharer{fmt.Sprintf(forms[rng.IntN(len(forms))], step/12), token, token - fence.Token(rng.IntN(3))}

			var accepted bool
			switch rng.IntN(4) {
			case 0:
				for _, table := range []string{"conch_fence", "alone"} {
					execute(t, db, "INSERT INTO "+table+" AS f VALUES ($1, $2) ON CONFLICT (lock) DO UPDATE SET token = $2 WHERE f.token <= $2", h.lock, int64(token))
				}
				continue
			case 1:
				accepted = previousCheck(t, db, "conch_fence", h)
			default:
				err := fence.With(h).InTx(t.Context(), db, nil, func(*sql.Tx) error { return nil })
				if err != nil && !errors.Is(err, fence.ErrStale) {
					t.Fatal(err)
				}
				accepted = err == nil
			}

			outcomes[accepted]++
			if want := previousCheck(t, db, "alone", h); accepted != want {
				t.Fatalf("step %d, %+v: accepted is %v, but %v with 0.14 alone", step, h, accepted, want)
			}
		}
		if outcomes[true] < 50 || outcomes[false] < 50 {
			t.Errorf("%d tokens were accepted, and %d refused", outcomes[true], outcomes[false])
		}
	})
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
