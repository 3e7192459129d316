package memo_test

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/conchlock/conch/internal/memo"
)

const (
	// storedRuns has a note and a run, in the format of commit 3ddf0c1.
	storedRuns = "0a06726f77203137122c0a18323032362d31322d31365430303a30303a30305a2f3234681204776562311a0608b0fd87d906" +
		"220208081807"
	// storedAttempts adds a begun run, a failure, a horizon and the fingerprint of "invoice 1".
	storedAttempts = "22400a340a18323032362d31322d31385430303a30303a30305a2f3234681204776562311a0608b0c392d906220208082a06" +
		"7265706f727410093a0608b0fd87d9062a550a340a18323032362d31322d31375430303a30303a30305a2f32346812047765" +
		"62311a0608b0a08dd906220208082a067265706f72741008180322076e6f206c75636b2801320608b0a08dd9063a0608b0fd" +
		"87d90632260802120608b0abe8d8061a0655cd62f7f45d2207ffffffffffffff2a09696e766f69636520313a0400000000"
)

func TestStoredMemos(t *testing.T) {
	var m *memo.Memo
	for _, text := range []string{storedRuns, storedRuns + storedAttempts} {
		stored, err := hex.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		if m, err = memo.Decode(stored); err != nil {
			t.Fatal(err)
		}
		if v := m.Check(memo.Run{Key: "2026-12-16T00:00:00Z/24h", Program: "report"}); v.Done == "" || v.Warnings != nil || string(m.Note()) != "row 17" {
			t.Errorf("the run: %v; the note: %q", v, m.Note())
		}
		if j := m.Job("x", 0, began); j.Schedule != "24h" || j.Success.By != "web1" || !j.Overdue {
			t.Errorf("the job: %+v", j)
		}
		if encoded, err := m.Encode(); err != nil || !bytes.Equal(encoded, stored) {
			t.Errorf("it is written back as %x, %v", encoded, err)
		}
	}
	if j := m.Job("x", 9, began); j.Running == nil || j.Failure.ExitCode != 3 || !j.Failing || j.Forgotten != 2 {
		t.Errorf("the job: %+v", j)
	}
	for _, key := range []string{"invoice 1", "2026-12-09T00:00:00Z/24h"} {
		if m.Check(memo.Run{Key: key}).Done == "" {
			t.Errorf("%s runs again", key)
		}
	}
}
