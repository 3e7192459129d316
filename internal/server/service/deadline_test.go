package service

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/rules"
)

// The schema promises this: wait cancels a request, and the deadline of a call leaves that to Cancel.
func TestOnlyWaitCancelsARequest(t *testing.T) {
	for name, tc := range map[string]struct {
		wait string
		try  error
	}{"NOT_ACQUIRED": {"1s", nil}, "TIMEOUT": {"60s", conch.ErrTaken}} {
		atSite(t, func(t *testing.T, s site) {
			m, ids := s.peer.Mutex("x"), s.session("ci")+`"requestId": "1"`
			try := func(want error) {
				t.Helper()
				synctest.Wait()
				h, err := m.TryLock(t.Context())
				if err == nil {
					err = h.Unlock()
				}
				if !errors.Is(err, want) {
					t.Errorf("after %s, a try returns %v, want %v", name, err, want)
				}
			}
			c := &conn{}
			c.asked.Do(func() { c.who = rules.Program("ci") })
			body := strings.NewReader("{" + ids + `, "lock": "x", "wait": "` + tc.wait + `"}`)
			request := httptest.NewRequestWithContext(context.WithValue(t.Context(), connKey{}, c), http.MethodPost, "http://localhost/conch.v1.Locks/Acquire", body)
			request.Header.Set("Content-Type", "application/json")
			request.Header.Set("Connect-Timeout-Ms", "1500")
			w := httptest.NewRecorder()
			err := m.Do(t.Context(), func(context.Context, conch.Token) error {
				s.http.Handler.ServeHTTP(w, request)
				return nil
			})
			if err != nil || w.Code != http.StatusGatewayTimeout || !strings.Contains(w.Body.String(), name) {
				t.Fatalf("got %s, %v, want %s", w.Body, err, name)
			}
			try(tc.try)
			s.want("ci", "Locks/Cancel", ids, "")
			try(nil)
		})
	}
}
