package history

import (
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/trace"
)

var noon = time.Date(2026, 11, 23, 12, 0, 0, 1, time.UTC)

func drain(s Source) ([]trace.Event, error) {
	var events []trace.Event
	for {
		var l Line
		if err := s.Next(&l); err == io.EOF {
			return events, nil
		} else if err != nil {
			return events, err
		}
		events = append(events, l.Event)
	}
}

func TestAppendCrash(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "a.ndjson")
	if err := os.WriteFile(path, []byte(startLine+enterLine+sendLine[:len(sendLine)-20]), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, reason := range []string{"killed by the demo", "and again, before it could start"} {
		if err := AppendCrash(path, noon, reason); err != nil {
			t.Fatal(err)
		}
		readers, _, err := Dir(dir, false)
		if err != nil {
			t.Fatal(err)
		}
		events, err := drain(readers[0])
		if err != nil || len(events) != 3 {
			t.Fatalf("%s: %d events, %v", reason, len(events), err)
		}
		if c := events[2]; c.Kind != trace.Crash || c.Incarnation != 1 || c.Clock != 2 {
			t.Errorf("%s: got %+v", reason, c)
		}
	}
}
