package ask

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/state"
)

func TestRecoverQualifiesItsAdviceWhileAStepIsUndecided(t *testing.T) {
	members := []algo.Member{{Name: "a", Votes: true}, {Name: "b", Votes: true}, {Name: "c", Votes: true}}
	for _, c := range []struct {
		version   uint64 // that a knows
		undecided bool
	}{{1, true}, {2, false}} {
		left := []state.Contents{{Name: "a"}, {Name: "c"}}
		left[0].Record.Configuration = algo.Configuration{Version: c.version, Members: members, TTL: 1e9}
		left[1].Record.Configuration = algo.Configuration{Version: 1, Members: members, TTL: 1e9}
		left[1].Record.Value = &algo.Configuration{Version: 2, Members: members[:2], TTL: 1e9}
		text := planRecovery(left, 0).risks()
		if strings.Contains(text, "risks nothing") == c.undecided || strings.Contains(text, "version 2 is undecided") != c.undecided {
			t.Errorf("%+v: %s", c, text)
		}
	}
}
