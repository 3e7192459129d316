package join_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/sys/env"
)

// This file has moves that meet a copy, or another process in the same directory.

// The member that the copy asks cannot reach the original, which has a majority with the third voter.
func TestCopyBehindABrokenLink(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		before := w.entry("a", "b")
		w.Copy("b", "copy")
		w.SetCut("copy", "b", true)
		w.SetCut("a", "b", true)
		err := w.tryOn("copy", conch.Config{Name: "b"})
		if now := w.entry("a", "b"); err == nil || now != before {
			t.Fatalf("the copy has started (%v), or b has become %+v", err, now)
		}
		lock(t, w.peers["b"])
	})
}

func TestCopyDoesNotVouchForItsTwin(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.Copy("b", "copy")
		w.stop("c")
		w.relocate("b")
		must(w.startCopy("b"))
		wantRefusedChange(t, w.vouch("copy", "b", w.Addr("b")), "one of the two machines is a copy")
	})
}

// The service waits for the old address, while an operator starts the peer with the new one.
func TestTwoProcessesMove(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.stop("c")
		addr, waited := w.Move("c"), make(chan error, 1)
		go func() { waited <- w.tryOn("c", conch.Config{Name: "c"}) }()
		w.pass(time.Second)
		must(w.try(conch.Config{Name: "c", Advertise: addr}))
		wantRefusal(t, <-waited, "Dir", "meanwhile")
		w.wantWhole()
	})
}

// The machine crashes before the last step of a move, and conch join runs next.
func TestInterruptedMoveIsNoRemoval(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		invitation := must(invite.Parse(w.invite("a", conch.Invite{})))
		w.stop("c")
		w.Move("c")
		w.FailAfter("c", 2)
		_, err := w.try(conch.Config{Name: "c"})
		wantRefusal(t, err, "Dir", "no space")
		w.FailAfter("c", -1)
		must(0, join.NoteRemoval(t.Context(), env.Open(w.peers["c"]).Env.Host, join.Options{Logger: slog.New(slog.DiscardHandler)}, invitation))
		w.start("", "c")
		w.wantWhole()
	})
}

// tryOn gives a second peer of some name a minute to start on a machine, and stops it again.
func (w *world) tryOn(machine string, cfg conch.Config) error {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	cfg.Logger = slog.New(slog.DiscardHandler)
	p, err := w.JoinOn(ctx, machine, cfg)
	if err == nil {
		_ = p.Close()
	}
	return err
}
