package conchgocron_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/adapters/conchgocron"
	"github.com/conchlock/conch/conchtest"
)

// refusingPeer gives out a mutex with an invalid name until mended is closed.
type refusingPeer struct {
	*conch.Peer
	mended chan struct{}
}

func (p refusingPeer) Mutex(name string) *conch.Mutex {
	select {
	case <-p.mended:
		return p.Peer.Mutex(name)
	default:
		return p.Peer.Mutex("")
	}
}

// records passes on what is logged.
type records chan string

func (r records) Write(p []byte) (int, error) {
	select {
	case r <- string(p):
	default:
	}
	return len(p), nil
}

func TestElectorSaysWhyAndTriesAgain(t *testing.T) {
	log := make(records, 100)
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(log, nil)))
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 1)
		peer := refusingPeer{cluster.Peer("a"), make(chan struct{})}
		_, refusal := peer.Mutex("scheduler").Lock(t.Context())
		rival, err := peer.Peer.Mutex("scheduler").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		e := conchgocron.NewElector(t.Context(), peer, "scheduler")
		says := func(want string) {
			t.Helper()
			<-time.After(92 * time.Second)
			if err := e.IsLeader(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		says(refusal.Error())
		close(peer.mended)
		says("waiting for the lead")
		if n := len(log); n != 2 || !strings.Contains(<-log, "cannot lead") {
			t.Errorf("got %d records, want one with the error for each minute", n)
		}
		if err := rival.Unlock(); err != nil {
			t.Fatal(err)
		}
		await(e)
		cluster.Stop("a")
		if synctest.Wait(); !errors.Is(e.IsLeader(t.Context()), conch.ErrClosed) {
			t.Errorf("with a closed peer: %v", e.IsLeader(t.Context()))
		}
	})
}
