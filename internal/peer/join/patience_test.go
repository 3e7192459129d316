package join_test

import (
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
