package conch_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

// chargeHandler serves one request at a time for each customer, across all replicas.
func chargeHandler(locks conch.Locks, charge func(context.Context, conch.Token) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		err := locks.Mutex("customer/"+r.PathValue("id")).Do(r.Context(), charge, conch.WithWait(time.Second))
		switch {
		case errors.Is(err, conch.ErrNotAcquired), errors.Is(err, client.ErrTooMany):
			http.Error(w, "busy, try again", http.StatusServiceUnavailable)
		case err != nil:
			http.Error(w, "the charge may have failed", http.StatusInternalServerError)
		}
	}
}

// A request waits a second for its lock, and gets status 503 if the lock cannot be had.
func Example_request() {
	locks, leave := joinLocal() // or a client, from client.New
	defer leave()

	mux := http.NewServeMux()
	mux.Handle("POST /customers/{id}/charge", chargeHandler(locks, func(context.Context, conch.Token) error {
		fmt.Println("charging")
		return nil
	}))

	answer := httptest.NewRecorder()
	mux.ServeHTTP(answer, httptest.NewRequestWithContext(context.Background(), http.MethodPost, "/customers/7/charge", http.NoBody))
	fmt.Println(answer.Code)
	// Output:
	// charging
	// 200
}
