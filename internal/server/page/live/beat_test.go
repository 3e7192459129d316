package live

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/view"
)

func streamOf(t *testing.T, s Source, length time.Duration) string {
	ctx, cancel := context.WithTimeout(t.Context(), length)
	defer cancel()
	w := httptest.NewRecorder()
	Handler(s).ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET", "/api/live", nil))
	return w.Body.String()
}

func TestQuietStreamHasABeatEachSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := streamOf(t, new(quiet), 10500*time.Millisecond); strings.Count(got, beat) != 10 {
			t.Errorf("the stream has:\n%s", got)
		}
	})
}

// frozen is a client whose peer has stopped answering.
type frozen struct{ quiet }

func (*frozen) Watch(ctx context.Context, _ string, tell func(view.View) error) error {
	if err := tell(view.View{Peer: "a", Silent: []view.Silent{{Peer: "a", Reason: "it does not answer"}}}); err != nil {
		return err
	}
	<-ctx.Done()
	return ctx.Err()
}

func TestSilentSourceIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := streamOf(t, new(frozen), time.Second); !strings.Contains(got, `"gone":"it does not answer"`) || strings.Contains(got, `"view"`) {
			t.Errorf("the stream has:\n%s", got)
		}
	})
}

// hanging is a client whose peer has stopped answering before the stream begins.
type hanging struct{ quiet }

func (*hanging) Watch(ctx context.Context, _ string, _ func(view.View) error) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestSourceWithoutAFirstAnswerIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := streamOf(t, new(hanging), 5*time.Second); !strings.Contains(got, `"gone":"it has not answered yet"`) {
			t.Errorf("the stream has:\n%s", got)
		}
		if got := streamOf(t, new(quiet), 5*time.Second); strings.Contains(got, `"gone"`) {
			t.Errorf("the stream of a source that answers has:\n%s", got)
		}
	})
}
