package join_test

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/peer/join"
)

// Machines join one after the other with a long TTL, but do not wait longer for a silent cluster.
func TestJoinWithLongTTL(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		must(w.Init(t.Context(), conch.Config{Name: "a", TTL: 3 * time.Minute}))
		w.start("", "a")
		invitation := w.invite("a", conch.Invite{Reusable: true})
		enter := func(name string) error {
			ctx, cancel := join.WithPatience(t.Context(), time.Minute)
			defer cancel()
			p, err := w.Join(ctx, conch.Config{Name: name, Invitation: invitation, Logger: slog.New(slog.NewTextHandler(&w.log, nil))})
			if err == nil {
				w.peers[name] = p
			}
			return err
		}
		for _, name := range []string{"b", "c", "d"} {
			if err := enter(name); err != nil {
				t.Fatal(err)
			}
		}
		if log := w.log.String(); !strings.Contains(log, "once per TTL") || strings.Contains(log, "cannot join yet") {
			t.Error("the log does not give the TTL as the reason for the wait")
		}
		w.stop("a")
		began := time.Now()
		if err := enter("e"); err == nil || time.Since(began) != time.Minute {
			t.Errorf("without an answer, the result after %s is %v", time.Since(began), err)
		}
	})
}

// The copy after the invitation takes longer than a machine waits for a silent cluster.
func TestJoinWaitsForACopy(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		// Two copies share each uplink unevenly, so a single one must take two minutes.
		for i := range 1000 {
			h := must(w.peers["a"].Mutex(fmt.Sprint("note/", i)).Lock(t.Context()))
			if err := errors.Join(h.SetNote(t.Context(), make([]byte, conch.MaxNote)), h.Unlock()); err != nil {
				t.Fatal(err)
			}
		}
		for name := range w.peers {
			w.Limit(name, 250_000)
		}
		cfg := conch.Config{Name: "d", Invitation: w.invite("a", conch.Invite{})}
		began := time.Now()

		if _, err := w.tryFor(3*time.Second, cfg); err == nil || !strings.Contains(err.Error(), "a member has answered") {
			t.Errorf("with a short limit, the result is %v", err)
		}

		ctx, cancel := join.WithPatience(t.Context(), time.Minute)
		defer cancel()
		cfg.Logger = slog.New(slog.NewTextHandler(&w.log, nil))
		w.peers["d"] = must(w.Join(ctx, cfg))
		if took := time.Since(began); took < 2*time.Minute {
			t.Errorf("the copy has taken only %s, which is too short for this test", took)
		}
		if n := strings.Count(w.log.String(), "must first copy their records"); n != 1 {
			t.Errorf("the log names the copy %d times", n)
		}
	})
}
