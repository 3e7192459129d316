package service

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch/internal/sys/env"
)

func TestWrongFormatIsExplained(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := New(env.Open(join(t)))
		defer func() { _ = s.Close() }()
		const open = "/conch.v1.Locks/Open"

		for _, tt := range []struct {
			method, path string
			status       int
			want         string
		}{
			{http.MethodGet, open, http.StatusMethodNotAllowed, "method GET: send POST with Content-Type: application/json"},
			{http.MethodPost, open, http.StatusUnsupportedMediaType, `Content-Type "": send POST with Content-Type: application/json`},
			{http.MethodGet, "/conch.v1.Peers/Get", http.StatusUnsupportedMediaType, "?encoding=json&message="},
			{http.MethodPost, "/conch.v1.Locks/Watch", http.StatusUnsupportedMediaType, "application/connect+json"},
		} {
			w := httptest.NewRecorder()
			s.http.Handler.ServeHTTP(w, httptest.NewRequest(tt.method, "http://localhost"+tt.path, nil))
			if w.Code != tt.status || !strings.Contains(w.Body.String(), tt.want) {
				t.Errorf("%s %s: HTTP status %d, %q; want %d, %q", tt.method, tt.path, w.Code, w.Body, tt.status, tt.want)
			}
		}
	})
}
