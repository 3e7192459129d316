package daemon

import (
	"context"
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/server/page/live"
)

func TestPageShowsALeaderThatKeepsDying(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := conchtest.New(t, 1).Peer("a")
		errFailed := errors.New("failed")
		for range 4 {
			err := peer.Lead(t.Context(), "app", func(context.Context, *conch.Hold) error { return errFailed })
			if !errors.Is(err, errFailed) {
				t.Fatal(err)
			}
			synctest.Sleep(time.Second)
		}

		for _, source := range []live.Source{certifiedSource{peer}, anonymousSource{peer}} {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			w := httptest.NewRecorder()
			live.Handler(source).ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET", "/api/live", nil))
			cancel()
			if !strings.Contains(w.Body.String(), `"tone":"bad","text":"the leaders of app keep failing`) {
				t.Errorf("%T has no such finding:\n%s", source, w.Body)
			}
		}
	})
}
