package fence

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// Schema is the SQL statement that creates the table for InTx and Check. It is meant
// for programs that keep all their statements in one place; other programs call
// CreateTable.
//
// All writers of a resource must use the same table. PostgreSQL runs the statement in the first
// schema of the search path, even if a later one has the table, so run it under one role only.
const Schema = `CREATE TABLE IF NOT EXISTS conch_fence (
	lock TEXT NOT NULL PRIMARY KEY,
	token BIGINT NOT NULL
)`

// ErrSecondFence is the error of CheckTable for a role that seems to guard the same data with another
// table.
var ErrSecondFence = errors.New("another role uses another fence")

// CreateTable creates the table conch_fence, unless Check already finds one: in PostgreSQL,
// anywhere on the search path. CheckTable looks for a second such table.
func CreateTable(ctx context.Context, db *sql.DB) error {
	conn, err := db.Conn(ctx) // The search path belongs to a connection.
	if err == nil {
		defer conn.Close()
		err = createTable(ctx, conn)
	}
	if err != nil {
		return fmt.Errorf("fence: table conch_fence cannot be set up: %w", err)
	}
	return nil
}

// CheckTable looks for a second table conch_fence in PostgreSQL. It finds none in other databases.
//
// By default, PostgreSQL first searches the schema that has the name of the role. So two roles can
// end up with a fence each, and neither would see the other's tokens. CheckTable returns
// ErrSecondFence if another role has a fence that this one does not use, and both may write to a
// table in a shared schema.
//
// That is a guess. Unrelated applications may share a table that no lock guards, such as a log, and
// roles can share data in ways that CheckTable does not see. So the caller decides whether to stop
// or to warn.
func CheckTable(ctx context.Context, db *sql.DB) error {
	conn, err := db.Conn(ctx)
	if err == nil {
		defer conn.Close()
		err = checkTable(ctx, conn)
	}
	if err != nil {
		return fmt.Errorf("fence: table conch_fence: %w", err)
	}
	return nil
}

func createTable(ctx context.Context, conn *sql.Conn) error {
	if found, err := findTable(ctx, conn); found || err != nil {
		return err
	}
	_, failed := conn.ExecContext(ctx, Schema)
	// Others may have created a table at the same time. In PostgreSQL, that can be why it has failed.
	if found, err := findTable(ctx, conn); found || err != nil {
		return err
	}
	return failed
}

// findTableSQL works only in PostgreSQL. Unlike reading the table, it needs no privileges.
const findTableSQL = `SELECT to_regclass('conch_fence') IS NOT NULL`

// findTable reports whether the name conch_fence leads to a table.
func findTable(ctx context.Context, conn *sql.Conn) (found bool, err error) {
	if conn.QueryRowContext(ctx, findTableSQL).Scan(&found) == nil {
		return found, nil
	}
	var n int64
	if conn.QueryRowContext(ctx, "SELECT COUNT(*) FROM conch_fence WHERE lock = ''").Scan(&n) == nil {
		return true, nil
	}
	return false, answers(ctx, conn)
}

// answers returns an error if a connection has failed. Otherwise, the database does not know the
// statement that has just failed.
func answers(ctx context.Context, conn *sql.Conn) error {
	return conn.QueryRowContext(ctx, "SELECT 1").Scan(new(int64))
}

// otherFenceSQL finds a fence that the current role does not use, because one of the two is in the
// schema of a role, and a table of a shared schema that the users of both fences may write to.
// Applications that keep to a schema each have no such table, and may have a fence each.
const otherFenceSQL = `SELECT f.oid::regclass::text, t.oid::regclass::text
FROM pg_class f
JOIN pg_namespace fs ON fs.oid = f.relnamespace
LEFT JOIN pg_roles r ON r.rolname = fs.nspname
JOIN pg_class t ON t.relkind IN ('r', 'p') AND t.relname <> 'conch_fence'
JOIN pg_namespace ts ON ts.oid = t.relnamespace
WHERE f.relname = 'conch_fence' AND f.relkind IN ('r', 'p') AND NOT pg_table_is_visible(f.oid)
AND (r.rolname <> current_user OR current_schema() = current_user AND fs.nspname = ANY (current_schemas(false)))
AND ts.nspname = ANY (current_schemas(false)) AND ts.nspname NOT IN (SELECT rolname FROM pg_roles)
AND has_table_privilege(t.oid, 'INSERT, UPDATE, DELETE')
AND has_table_privilege(COALESCE(r.oid, f.relowner), t.oid, 'INSERT, UPDATE, DELETE')
LIMIT 1`

// checkTable returns an error if otherFenceSQL finds something.
func checkTable(ctx context.Context, conn *sql.Conn) error {
	if conn.QueryRowContext(ctx, findTableSQL).Scan(new(bool)) != nil {
		return answers(ctx, conn)
	}
	var other, shared string
	switch err := conn.QueryRowContext(ctx, otherFenceSQL).Scan(&other, &shared); {
	case errors.Is(err, sql.ErrNoRows):
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf("%w, %s, and may also write to the table %s. If a lock guards that table, stale tokens could be accepted: "+
		"keep a single conch_fence, with the highest token of each lock, in a schema that both roles search", ErrSecondFence, other, shared)
}
