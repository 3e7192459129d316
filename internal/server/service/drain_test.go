package service

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// Close says for whom it waits, if that takes long, and goes on as soon as they have given
// back what they hold. Those that watch their session are told at once.
func TestCloseWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		peer := joinWith(t, conch.Config{TTL: time.Hour})
		s, wire := serveInMemory(t, peer)
		said := make(chan string, 1)
		s.Warn(func(text string) { said <- text })
		calls := conchv1connect.NewLocksClient(wire)
		session, token := acquired(t, calls)
		news, err := calls.Watch(t.Context(), &conchv1.WatchSessionRequest{Session: session})
		if err != nil {
			t.Fatal(err)
		}
		closed := make(chan error, 1)
		go func() { closed <- s.Close() }()
		if _, err := news.Receive(); err == nil {
			t.Error("who watches is not told")
		}
		if text := <-said; !strings.Contains(text, "waits until programs have released their locks, for ") || !strings.Contains(text, "x (me)") {
			t.Error(text)
		}
		select {
		case err := <-closed:
			t.Error("it has not waited", err)
		default:
		}
		if _, err := calls.Release(t.Context(), &conchv1.ReleaseRequest{Session: session, Lock: "x", Token: token}); err != nil {
			t.Error(err)
		}
		if err := <-closed; err != nil {
			t.Error(err)
		}
	})
}
