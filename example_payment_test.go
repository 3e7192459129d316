package conch_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/conchlock/conch"
)

// customerLock returns the lock of a customer. Any text makes a valid name, and does not show in metrics
// or logs. The label tells conch why which request holds the lock.
func customerLock(locks conch.Locks, email, requestID string) (*conch.Mutex, conch.Option) {
	mutex := locks.Mutex(fmt.Sprintf("customer/%x", sha256.Sum256([]byte(email))))
	label := conch.WithLabel("request " + requestID)
	return mutex, label
}

// payOnce pays an invoice unless that is done. The work has a context of its own, because Do records
// no success after its context has ended, and a request's context ends when the caller hangs up.
//
// A declined card must not block its invoice, so the attempts have the highest limit. An error can follow the
// charge, so pay must give the provider an idempotency key.
func payOnce(r *http.Request, mutex *conch.Mutex, label conch.Option, invoice string, pay func(context.Context, conch.Token) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), time.Minute)
	defer cancel()
	err := mutex.Do(ctx, pay, label, conch.Once(invoice), conch.WithAttempts(conch.MaxAttempts), conch.WithWait(time.Second))
	if errors.Is(err, conch.ErrDone) {
		return nil
	}
	return err
}

// A caller hangs up while its invoice is paid, and repeats the request. The invoice is paid only once.
func Example_repeatedRequest() {
	locks, leave := joinLocal() // or a client, from client.New
	defer leave()

	for _, requestID := range []string{"f3a1", "09bc"} {
		ctx, hangUp := context.WithCancel(context.Background())
		r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/invoices/1017/pay", http.NoBody)

		mutex, label := customerLock(locks, "customer@example.org", requestID)
		err := payOnce(r, mutex, label, "1017", func(context.Context, conch.Token) error {
			fmt.Println("paying in request", requestID)
			hangUp()
			return nil
		})
		hangUp()
		if err != nil {
			log.Print(err)
			return
		}
		fmt.Println("request", requestID, "has succeeded")
	}
	// Output:
	// paying in request f3a1
	// request f3a1 has succeeded
	// request 09bc has succeeded
}
