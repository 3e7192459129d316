package memo_test

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/conchlock/conch/internal/jobs/memo"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

var began = time.Date(2026, 12, 18, 3, 0, 0, 0, time.UTC)

func again(t *testing.T, m *memo.Memo) *memo.Memo {
	t.Helper()
	encoded, err := m.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if m, err = memo.Decode(encoded); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestNoteAndRunsAreApart(t *testing.T) {
	m := new(memo.Memo)
	if encoded, err := m.Encode(); err != nil || len(encoded) != 0 {
		t.Errorf("nothing is encoded as %q, %v", encoded, err)
	}
	run := memo.Run{Key: "2026-12-18", By: "root@web1", At: began, Took: 1500 * time.Millisecond}
	if err := m.Add(run); err != nil {
		t.Fatal(err)
	}
	if err := m.SetNote([]byte("row 17"), 7); err != nil {
		t.Fatal(err)
	}
	m = again(t, m)
	if string(m.Note()) != "row 17" || m.NoteToken() != 7 || !reflect.DeepEqual(m.Runs(), []memo.Run{run}) {
		t.Errorf("got %q and %v", m.Note(), m.Runs())
	}
	if err := m.SetNote(nil, 8); err != nil {
		t.Fatal(err)
	}
	if m = again(t, m); m.Note() != nil || len(m.Runs()) != 1 {
		t.Errorf("without a note: %q and %v", m.Note(), m.Runs())
	}
}

// TestFull fills a memo with the largest of everything.
func TestFull(t *testing.T) {
	m := new(memo.Memo)
	if err := m.SetNote(bytes.Repeat([]byte{255}, memo.MaxNote), 1<<53-1); err != nil {
		t.Fatal(err)
	}
	key := func(i int) string { return fmt.Sprintf("%0*d", memo.MaxKey, i) }
	for i := range memo.MaxRuns + 3 {
		r := memo.Run{Key: key(i), By: strings.Repeat("é", 200), At: began.Add(time.Duration(i)*time.Hour + 999*time.Millisecond), Took: 999*time.Hour + 999*time.Millisecond}
		if err := m.Add(r); err != nil {
			t.Fatal(err)
		}
	}
	encoded, err := m.Encode()
	if err != nil || len(encoded) > memo.MaxSize-4<<10 {
		t.Errorf("%d bytes, %v: nothing is left for later versions", len(encoded), err)
	}
	runs := again(t, m).Runs()
	if len(runs) != memo.MaxRuns || runs[0].Key != key(3) || runs[memo.MaxRuns-1].Key != key(memo.MaxRuns+2) {
		t.Errorf("%d runs are left, from %s", len(runs), runs[0].Key)
	}
	if by := runs[0].By; by != strings.Repeat("é", 40) {
		t.Errorf("by %q", by)
	}
}

func TestKeyIsThereOnce(t *testing.T) {
	m := new(memo.Memo)
	for _, key := range []string{"a", "b", "a"} {
		if err := m.Add(memo.Run{Key: key, At: began}); err != nil {
			t.Fatal(err)
		}
	}
	if runs := m.Runs(); len(runs) != 2 || runs[0].Key != "b" || runs[1].Key != "a" {
		t.Errorf("got %v", runs)
	}
}

func TestBadInput(t *testing.T) {
	m := new(memo.Memo)
	if err := m.SetNote(make([]byte, memo.MaxNote+1), 1); err == nil || !strings.Contains(err.Error(), "at most 4096") {
		t.Errorf("a long note: %v", err)
	}
	for key, want := range map[string]string{
		"":                         "empty",
		" ":                        "empty",
		"a\nb":                     "cannot be printed",
		"\xff":                     "UTF-8",
		strings.Repeat("k", 10000): "a hash",
	} {
		if err := m.Add(memo.Run{Key: key, At: began}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("key %.10q: %v, want %q", key, err, want)
		}
	}
	if _, err := memo.Decode([]byte("\xff\xff")); err == nil {
		t.Error("what is no memo was decoded")
	}
}

// What a program says of its runs is shown to others, so it is text in one line, and times that
// can be written.
func TestMessage(t *testing.T) {
	said := &conchv1.Memo{Runs: []*conchv1.Run{{Key: "k", By: "a\x1b[31mb\n" + strings.Repeat("c", 10000)}}}
	m, err := memo.FromMessage(said)
	if err != nil {
		t.Fatal(err)
	}
	if by := m.Runs()[0].By; len(by) != 80 || !strings.HasPrefix(by, "a [31mb ccc") {
		t.Errorf("by %.100q", by)
	}
	for want, run := range map[string]*conchv1.Run{
		"the key is empty":  {},
		"out of range":      {Key: "k", At: &timestamppb.Timestamp{Seconds: 1 << 60}},
		`"late" has a time`: {Key: "late", Took: &durationpb.Duration{Seconds: -1, Nanos: 1}},
	} {
		if _, err := memo.FromMessage(&conchv1.Memo{Runs: []*conchv1.Run{run}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// TestLaterVersions keeps what a later version has added to a memo and to its runs.
func TestLaterVersions(t *testing.T) {
	m := new(memo.Memo)
	if err := m.Add(memo.Run{Key: "a", At: began}); err != nil {
		t.Fatal(err)
	}
	encoded, err := m.Encode()
	if err != nil {
		t.Fatal(err)
	}
	added := func(text string) []byte {
		return protowire.AppendString(protowire.AppendTag(nil, 99, protowire.BytesType), text)
	}
	run := append(protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), "b"), added("of the run")...)
	encoded = protowire.AppendBytes(protowire.AppendTag(encoded, 2, protowire.BytesType), run)
	if m, err = memo.Decode(append(encoded, added("of the memo")...)); err != nil {
		t.Fatal(err)
	}
	if err := m.SetNote([]byte("note"), 1); err != nil {
		t.Fatal(err)
	}
	if err := m.Add(memo.Run{Key: "c", At: began}); err != nil {
		t.Fatal(err)
	}
	if encoded, err = m.Encode(); err != nil || !bytes.Contains(encoded, []byte("of the run")) || !bytes.Contains(encoded, []byte("of the memo")) {
		t.Errorf("%q, %v: something is missing", encoded, err)
	}
}

// New keys are limited to Unicode 15.0, but stored ones are not.
func TestKeyWithRecentCharacterIsReadButNotAdded(t *testing.T) {
	const recent = "x\U0001FAE9" // An emoji of Unicode 16.
	for _, typed := range []string{recent, recent + "\n"} {
		if _, err := memo.Key(typed); err == nil || !strings.Contains(err.Error(), "U+1FAE9") {
			t.Errorf("Key(%q) = %v, want an error that names the character", typed, err)
		}
	}
	if _, err := memo.FromMessage(&conchv1.Memo{Runs: []*conchv1.Run{{Key: recent}}}); err != nil {
		t.Errorf("a stored key is refused: %v", err)
	}
}
