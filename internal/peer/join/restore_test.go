package join_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/sys/env"
)

// token takes and releases a lock, and returns the token of that hold.
func token(t *testing.T, p *conch.Peer) conch.Token {
	hold := must(p.Mutex("x").Lock(t.Context()))
	must(0, hold.Unlock())
	return hold.Token()
}

func TestRestoreAheadOfClock(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.found("old")
		old, nextYear := w.peers["old"], algo.Token(time.Now().AddDate(1, 0, 0).UnixMicro())
		must(0, env.Open(old).Node.Memos.Raise(t.Context(), nextYear, true))
		var backup bytes.Buffer
		must(old.Backup(t.Context(), &backup, by()))
		for range 3 { // Each crash skips tokens, which the backup does not know.
			token(t, w.peers["old"])
			w.Crash(w.peers["old"])
			w.stop("old")
			w.start("", "old")
		}
		last := token(t, w.peers["old"])
		w.stop("old")

		w.three()
		if _, err := w.peers["a"].Restore(t.Context(), bytes.NewReader(backup.Bytes()), by()); err == nil || !strings.Contains(err.Error(), "--ahead-of-clock") {
			t.Errorf("without the override: %v", err)
		}
		must(w.peers["a"].RestoreAheadOfClock(t.Context(), &backup, by()))

		// No disk that has seen the restore is left in the end.
		invitation := w.invite("a", conch.Invite{Reusable: true})
		for _, name := range []string{"a", "b", "c"} {
			w.stop(name)
			must(w.try(w.joinWithClock(name, invitation, 0)))
			w.awaitVoters(name, "[a b c]")
		}
		// The date of a backup may be wrong, too, so it must not be the only measure of what to skip.
		if got := token(t, w.peers["a"]); got <= last+conch.Token((300*24*time.Hour).Microseconds()) {
			t.Errorf("the token %d follows %d", got, last)
		}
	})
}
