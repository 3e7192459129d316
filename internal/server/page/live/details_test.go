package live

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/conchlock/conch/view"
)

// busy is a peer whose lock has had twelve holds.
type busy struct{ Source }

func (busy) Holds(context.Context, view.HoldsQuery) (past view.Holds, _ error) {
	for token := range uint64(12) {
		past.Holds = append(past.Holds, view.Hold{Token: token + 1})
	}
	return past, nil
}

func TestDetails(t *testing.T) {
	handler := Handler(new(flaky), busy{})
	for _, c := range []struct {
		path   string
		status int
		want   string
	}{
		{"job?source=0&name=a%2Fb", http.StatusOK, `{"error":"no majority for the runs of a/b"}`},
		{"lock?source=0&name=x", http.StatusOK, `{"error":"connection refused"}`},
		{"holds?source=1&name=x", http.StatusOK, `"holds":[{"lock":"","token":3,`},
		{"holds?source=1&name=x", http.StatusOK, `"earlier":2`},
		{"lock?source=0", http.StatusBadRequest, "give a name"},
		{"lock?source=2&name=x", http.StatusBadRequest, "from 0 to 1"},
		{"lock?source=-1&name=x", http.StatusBadRequest, "from 0 to 1"},
	} {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "/api/"+c.path, nil))
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: %d %s", c.path, w.Code, w.Body)
		}
	}
}
