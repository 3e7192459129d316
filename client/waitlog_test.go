package client_test

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
)

// sharedText is a log that several goroutines write.
type sharedText struct {
	sync.Mutex
	text strings.Builder
}

func (s *sharedText) Write(p []byte) (int, error) {
	s.Lock()
	defer s.Unlock()
	return s.text.Write(p)
}

// The error of a wait names the holder. The peer's log of that wait has other readers, and does not.
func TestLogOfWaitHasNoLabel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log sharedText
		cluster := conchtest.New(t, 3, func(c *conch.Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
		const label = "billing-1"
		reader := cluster.Client("a", func(c *client.Config) { c.Label = label })
		defer must(reader.RWMutex("x").RLocker().Lock(t.Context())).Unlock()

		_, err := cluster.Client("a").Mutex("x").Lock(t.Context(), conch.WithWait(10*time.Second))
		if err == nil || !strings.Contains(err.Error(), label) {
			t.Errorf("the wait ends with %v", err)
		}

		log.Lock()
		defer log.Unlock()
		if got := log.text.String(); !strings.Contains(got, "has waited for") || strings.Contains(got, label) {
			t.Errorf("the log has\n%s", got)
		}
	})
}
