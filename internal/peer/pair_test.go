package peer_test

import (
	"encoding/json"
	"testing"

	"github.com/conchlock/conch"
)

func TestUpgradeAddsNoSecondVote(t *testing.T) {
	invited(t, quick(), "", func(f *fleet) {
		f.join("b")
		f.crash("b")
		var keys map[string]any // They become those of a machine that has joined with an earlier release.
		must(0, json.Unmarshal(must(f.Disk("b").ReadKeys()), &keys))
		delete(keys, "pairs")
		delete(keys, "checksum")
		must(0, f.Disk("b").WriteKeys(must(json.Marshal(keys))))

		const advice = "a has the only copy of the notes and job records: for a second copy, run conch voters add b"
		f.start("b")
		pass(moved)
		f.start("a")
		f.works("ab", "aB")
		f.warns("a", advice)
		f.warns("b", advice)
		f.stop("b")
		f.works("a", "aB")
		f.warns("a", advice)

		f.start("b")
		must(f.peers["a"].ChangeVoters(f.t.Context(), conch.Change{Add: "b"}, byOperator, nil))
		pass(moved)
		f.works("ab", "ab")
	})
}
