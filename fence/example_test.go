//go:build !windows

// Windows has no flock, which the examples with files need.

package fence_test

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/fence"
)

// temporary returns a path for an example, and what removes it.
func temporary(name string) (path string, remove func()) {
	dir, err := os.MkdirTemp("", "fence")
	if err != nil {
		log.Fatal(err)
	}
	return filepath.Join(dir, name), func() { os.RemoveAll(dir) }
}

// What is written under a lock is written with its hold. A hold that has ended is refused
// when others have written since.
func Example() {
	path, remove := temporary("report.csv")
	defer remove()
	ctx := context.Background()
	peer, err := conch.Join(ctx, conch.Config{
		Name:   "a",
		Peers:  conch.Peers{"a": "127.0.0.1:7400"},
		Listen: "127.0.0.1:0", // the example may run where 7400 is taken
	})
	if err != nil {
		log.Fatal(err)
	}
	defer peer.Close()
	report, err := fence.OpenFile(path)
	if err != nil {
		log.Fatal(err)
	}
	write := func(text string) *conch.Hold {
		hold, err := peer.Mutex("nightly-report").Lock(ctx)
		if err != nil {
			log.Fatal(err)
		}
		defer hold.Unlock()
		if err := fence.With(hold).WriteFile(ctx, report, []byte(text), 0o644); err != nil {
			log.Fatal(err)
		}
		return hold
	}

	first := write("a,b\n1,2\n")
	write("a,b\n3,4\n")
	err = fence.With(first).WriteFile(ctx, report, []byte("too late\n"), 0o644)
	fmt.Println("refused:", errors.Is(err, fence.ErrStale))
	// Output: refused: true
}

// Holders that share a lock write in any order, until somebody has had the whole lock.
func Example_shared() {
	ctx := context.Background()
	peer, err := conch.Join(ctx, conch.Config{
		Name:   "a",
		Peers:  conch.Peers{"a": "127.0.0.1:7400"},
		Listen: "127.0.0.1:0", // the example may run where 7400 is taken
	})
	if err != nil {
		log.Fatal(err)
	}
	defer peer.Close()
	lock := func(mutex *conch.Mutex) *conch.Hold {
		hold, err := mutex.Lock(ctx)
		if err != nil {
			log.Fatal(err)
		}
		return hold
	}
	store := new(fence.Memory)
	write := func(who string, hold *conch.Hold) {
		err := fence.With(hold).Do(ctx, store, func() error {
			fmt.Println(who, "writes")
			return nil
		})
		if errors.Is(err, fence.ErrStale) {
			fmt.Println(who, "is refused")
		}
	}

	menu := peer.Semaphore("menu", 2)
	ann, bob := lock(menu.Locker(1)), lock(menu.Locker(1))
	write("bob", bob)
	write("ann", ann)
	ann.Unlock()
	bob.Unlock()
	cook := lock(peer.Mutex("menu"))
	write("cook", cook)
	write("ann", ann)
	cook.Unlock()
	// Output:
	// bob writes
	// ann writes
	// cook writes
	// ann is refused
}

func ExampleHolder_WriteFile() {
	path, remove := temporary("report.csv")
	defer remove()
	ctx := context.Background()

	hold := hold("nightly-report") // or that of a conch.Mutex

	report, err := fence.OpenFile(path) // its fence is report.csv.fence
	if err != nil {
		log.Fatal(err)
	}
	if err := fence.With(hold).WriteFile(ctx, report, []byte("a,b\n1,2\n"), 0o644); err != nil {
		log.Fatal(err)
	}

	// Somebody who was paused, and whose hold has ended since.
	err = report.WriteFile(ctx, "nightly-report", 32, []byte("too late\n"), 0o644)
	fmt.Println(errors.Is(err, fence.ErrStale))
	fmt.Println(err)
	// Output:
	// true
	// fence: lock "nightly-report": token 32 is refused, because token 33 was seen: that hold has ended, and others have held the lock since; lock again, read the data again, and write with the new token. If new holds are refused, too, the fence was probably copied from another cluster with its data: stop all writers and reset it, see docs/fence.md#if-a-fence-refuses-every-write
}

// A command under "conch lock" finds its hold in the environment.
func ExampleParseHolder() {
	ctx := context.Background()
	report, err := fence.OpenFile("report.csv")
	if err != nil {
		log.Fatal(err)
	}

	holder, err := fence.ParseHolder(os.Getenv("CONCH_LOCK"), os.Getenv("CONCH_TOKEN"), os.Getenv("CONCH_LOWEST"))
	if err != nil {
		log.Fatal(err)
	}
	if err := holder.WriteFile(ctx, report, []byte("a,b\n1,2\n"), 0o644); err != nil {
		log.Fatal(err)
	}
}

// What is read to be written again is read under the same token.
func ExampleHolder_Do() {
	path, remove := temporary("counter")
	defer remove()
	ctx := context.Background()

	hold := hold("counter") // or that of a conch.Mutex

	counter, err := fence.OpenFile(path)
	if err != nil {
		log.Fatal(err)
	}
	err = fence.With(hold).Do(ctx, counter, func() error {
		text, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		return os.WriteFile(path, append(text, '|'), 0o644)
	})
	fmt.Println(err)
	// Output: <nil>
}

func ExampleHTTP() {
	put := func(w http.ResponseWriter, r *http.Request) {
		lock, token, _ := fence.FromContext(r.Context())
		fmt.Fprintf(w, "written, under %s with token %d\n", lock, token)
	}
	store := new(fence.Memory) // fence.OpenDirectory, if what is written stays

	guard := fence.HTTP{Store: store, Lock: func(r *http.Request) string { return "article/" + r.PathValue("id") }}
	mux := http.NewServeMux()
	mux.Handle("PUT /articles/{id}", guard.Handler(http.HandlerFunc(put)))

	server := httptest.NewServer(mux)
	defer server.Close()
	for _, token := range []fence.Token{33, 34, 33} {
		request, err := http.NewRequest(http.MethodPut, server.URL+"/articles/7", strings.NewReader("text"))
		if err != nil {
			log.Fatal(err)
		}
		fence.SetHeader(request.Header, "article/7", token)
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			log.Fatal(err)
		}
		body, _ := io.ReadAll(answer.Body)
		answer.Body.Close()
		first, _, _ := bytes.Cut(body, []byte(":"))
		fmt.Printf("%d, %s\n", answer.StatusCode, bytes.TrimSpace(first))
	}
	// Output:
	// 200, written, under article/7 with token 33
	// 200, written, under article/7 with token 34
	// 412, fence
}

// The handler checks by itself, where it writes.
func ExampleHTTP_handlerChecks() {
	var db *sql.DB

	guard := fence.HTTP{Lock: func(r *http.Request) string { return "ledger" }} // no Store
	http.Handle("POST /ledger", guard.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		lock, token, _ := fence.FromContext(r.Context())
		err := fence.InTx(r.Context(), db, nil, lock, token, func(tx *sql.Tx) error {
			_, err := tx.ExecContext(r.Context(), "INSERT INTO ledger (amount) VALUES ($1)", r.FormValue("amount"))
			return err
		})
		switch {
		case err == nil:
			w.WriteHeader(http.StatusCreated)
		case fence.WriteError(w, err): // 412
		default:
			http.Error(w, "try again later", http.StatusInternalServerError)
		}
	})))
}

func ExampleHolder_InTx() {
	var db *sql.DB
	ctx := context.Background()
	hold := hold("ledger") // or that of a conch.Mutex

	if err := fence.CreateTable(ctx, db); err != nil { // once, or with your migrations: fence.Schema
		log.Fatal(err)
	}
	err := fence.With(hold).InTx(ctx, db, nil, func(tx *sql.Tx) error {
		var balance int // After the check, no earlier holder can change it.
		if err := tx.QueryRowContext(ctx, "SELECT balance FROM accounts WHERE id = 7").Scan(&balance); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "UPDATE accounts SET balance = $1 WHERE id = 7", balance+10)
		return err
	})
	if errors.Is(err, fence.ErrStale) {
		fmt.Println("the hold has ended: lock again")
	}
}
