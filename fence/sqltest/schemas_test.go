package sqltest

import (
	"database/sql"
	"errors"
	"strings"
	"testing"

	"github.com/conchlock/conch/fence"
)

// The role batch has a schema of its own name, which the default search path puts first.
const twoRoles = `CREATE TABLE account (writer BIGINT); CREATE ROLE batch; CREATE SCHEMA AUTHORIZATION batch;`

// Roles that write to one table have one fence, or learn that they have not.
func TestOneFenceForAllRoles(t *testing.T) {
	t.Run("PostgreSQL", func(t *testing.T) {
		db := openPostgres(t)
		db.SetMaxOpenConns(1) // SET ROLE then applies to all that follows.
		run := func(statements string) {
			t.Helper()
			if _, err := db.ExecContext(t.Context(), statements); err != nil {
				t.Fatal(err)
			}
		}
		// create calls CreateTable as a role. Before and after that, CheckTable has to name another fence, or none.
		create := func(role, other string) {
			t.Helper()
			run("SET ROLE " + role)
			before := fence.CheckTable(t.Context(), db)
			if err := fence.CreateTable(t.Context(), db); err != nil {
				t.Errorf("as %s: %v", role, err)
			}
			for _, err := range []error{before, fence.CheckTable(t.Context(), db)} {
				if other == "" && err != nil || other != "" && (!errors.Is(err, fence.ErrSecondFence) || !strings.Contains(err.Error(), other)) {
					t.Errorf("as %s: %v; want an error about %q", role, err, other)
				}
			}
			run("RESET ROLE; DISCARD PLANS")
		}
		run(twoRoles + "GRANT ALL ON account TO batch")

		create("conch", "")
		create("batch", "") // It may not even read the table yet.
		run("GRANT ALL ON conch_fence TO batch")
		create("batch", "")
		nothing := func(*sql.Tx) error { return nil }
		if err := fence.InTx(t.Context(), db, nil, lock, 20, nothing); err != nil {
			t.Fatal(err)
		}
		run("SET ROLE batch")
		if err := fence.InTx(t.Context(), db, nil, lock, 10, nothing); !errors.Is(err, fence.ErrStale) {
			t.Errorf("token 10 after token 20: %v", err)
		}

		run(fence.Schema + "; RESET ROLE") // So earlier releases have made a second fence.
		create("batch", "public.conch_fence")
		create("conch", "batch.conch_fence")

		run("DROP TABLE public.conch_fence") // The role batch was first.
		create("batch", "")
		create("conch", "batch.conch_fence")

		// Unrelated applications may have a fence each.
		run("DROP TABLE public.conch_fence; REVOKE ALL ON account FROM batch")
		create("conch", "")
		create("batch", "")
	})
}

// Two applications have a schema, tables and a fence each. Both may also add rows to a common log, which
// no lock guards. They call CreateTable at every start.
func TestUnrelatedApplicationsStart(t *testing.T) {
	db := openPostgres(t)
	db.SetMaxOpenConns(1) // SET ROLE then applies to all that follows.
	run := func(statements string) {
		t.Helper()
		if _, err := db.ExecContext(t.Context(), statements); err != nil {
			t.Fatal(err)
		}
	}
	run("CREATE TABLE request_log (line TEXT); GRANT INSERT ON request_log TO PUBLIC")
	roles := []string{"billing", "reports"}
	for _, role := range roles {
		run("CREATE ROLE " + role + "; CREATE SCHEMA AUTHORIZATION " + role + "; SET ROLE " + role + "; CREATE TABLE own (x BIGINT); " + fence.Schema + "; RESET ROLE")
	}
	for _, role := range roles {
		run("SET ROLE " + role)
		if err := fence.CreateTable(t.Context(), db); err != nil {
			t.Errorf("%s does not start: %v", role, err)
		}
	}
}

// A database without schemas has no second fence. One that cannot be asked gives no such answer.
func TestCheckTableInSQLite(t *testing.T) {
	db := openSQLite(t)
	if err := fence.CheckTable(t.Context(), db); err != nil {
		t.Error(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if err := fence.CheckTable(t.Context(), db); err == nil || errors.Is(err, fence.ErrSecondFence) {
		t.Errorf("with a closed database: %v", err)
	}
}

func TestFenceInAttachedDatabaseIsUsed(t *testing.T) {
	db := openSQLite(t)
	db.SetMaxOpenConns(1)
	if _, err := db.Exec("ATTACH ':memory:' AS shared;" + strings.Replace(fence.Schema, "conch_fence", "shared.conch_fence", 1) + "; INSERT INTO conch_fence VALUES ('x', 20)"); err != nil {
		t.Fatal(err)
	}
	if err := fence.CreateTable(t.Context(), db); err != nil {
		t.Fatal(err)
	}
	if err := fence.InTx(t.Context(), db, nil, "x", 10, func(*sql.Tx) error { return nil }); !errors.Is(err, fence.ErrStale) {
		t.Errorf("token 10 after token 20: %v", err)
	}
}
