package conch_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/conchlock/conch"
)

// Readers share the lock, and keep writers out.
func ExampleRWMutex() {
	peer := join()
	defer peer.Close()
	ctx := context.Background()
	catalog := peer.RWMutex("catalog")

	for _, reader := range []string{"search", "export"} {
		hold, err := catalog.RLock(ctx)
		if err != nil {
			log.Fatal(err)
		}
		defer hold.Unlock()
		fmt.Println(reader, "is reading")
	}
	if _, err := catalog.TryLock(ctx); errors.Is(err, conch.ErrNotAcquired) {
		fmt.Println("a writer has to wait")
	}
	// Output:
	// search is reading
	// export is reading
	// a writer has to wait
}

// Jobs on any machine share four licenses.
func ExampleSemaphore() {
	peer := join()
	defer peer.Close()
	ctx := context.Background()
	licenses := peer.Semaphore("licenses", 4)

	for _, n := range []int{3, 1} {
		hold, err := licenses.Acquire(ctx, n)
		if err != nil {
			log.Fatal(err)
		}
		defer hold.Unlock()
		fmt.Println("took", n)
	}
	if _, err := licenses.TryAcquire(ctx, 1); errors.Is(err, conch.ErrNotAcquired) {
		fmt.Println("none is left")
	}
	// Output:
	// took 3
	// took 1
	// none is left
}

// A transfer needs two accounts. LockAll takes them in the order of their names, so a
// transfer in the other direction cannot deadlock with this one.
func ExampleLockAll() {
	peer := join()
	defer peer.Close()
	from, to := peer.Mutex("account/savings"), peer.Mutex("account/checking")

	holds, err := conch.LockAll(context.Background(), from, to)
	if err != nil {
		log.Fatal(err)
	}
	defer holds.Unlock()

	for _, hold := range holds.List() {
		fmt.Println("holding", hold.Lock())
	}
	// Output:
	// holding account/checking
	// holding account/savings
}
