package apitest

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/peer/records"
	"github.com/conchlock/conch/internal/sys/env"
)

// unsure is a sharer whose memo relay cannot tell. Its hold ends with its context.
type unsure struct{ context.Context }

func (unsure) Recall(context.Context) (*memo.Memo, error) { return nil, conch.ErrNoteUncertain }

func TestVotersAnswerASharer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := threeVoters(t)
		cluster := env.Open(c.Peer("a")).Records
		env.Open(c).SkewClock("a", time.Hour)
		env.Open(c).SetFull("c", true)
		setNote(t, c.Peer("d"), "x", "row 17")
		if m, err := cluster.Recall(t.Context(), "x", unsure{t.Context()}); err != nil || string(m.Note()) != "row 17" || m.ClockAhead != time.Hour {
			t.Errorf("got %+v, %v", m, err)
		}

		hold, end := context.WithCancel(t.Context())
		defer end()
		remote := cluster.Remote
		cluster.Remote = func(peer algo.PeerName) records.Store {
			end()
			return remote(peer)
		}
		if _, err := cluster.Recall(t.Context(), "x", unsure{hold}); !errors.Is(err, context.Canceled) {
			t.Errorf("the hold has ended while the voters were asked: %v", err)
		}

		c.Crash("b")
		if _, err := cluster.Recall(t.Context(), "x", unsure{t.Context()}); !errors.Is(err, conch.ErrNoteUncertain) {
			t.Errorf("only one voter has the note: %v", err)
		}
	})
}
