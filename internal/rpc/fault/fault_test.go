package fault

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect/v2"
)

// Every kind arrives as itself, even if its text looks like that of another one.
func TestRoundTrip(t *testing.T) {
	wait := Wait{Peers: []string{"b", "c"}, Text: "waits for b; c"}
	for _, k := range slices.Concat(kinds, []kind{{code: connect.CodeUnknown}}) {
		sent := wait.Wrap(Errorf(k.err, "%v", ErrNoteUncertain))
		answer := Encode(sent, "", "")
		got := Decode(answer.WithRemote())
		if answer.Code() != k.code || !errors.Is(got.Kind, k.err) || got.Error() != sent.Error() || !slices.Equal(WaitOf(got).Peers, wait.Peers) {
			t.Errorf("%s arrives with code %v as %#v", k.name, answer.Code(), got)
		}
	}
}

func TestReasonIsNotUTF8(t *testing.T) {
	if got := Decode(Encode(ErrLost, "x", "a\xff").WithRemote()); !errors.Is(got, ErrLost) || got.Text != "a\uFFFD" {
		t.Errorf("got %#v", got)
	}
}

func TestNoAnswer(t *testing.T) {
	for _, err := range []error{nil, io.EOF, connect.NewError(connect.CodeUnavailable, "connection refused")} {
		if got := Decode(err); got != nil {
			t.Errorf("%v is taken for the answer %#v", err, got)
		}
	}
}

// These texts are those of released peers.
func TestOlderPeers(t *testing.T) {
	for _, c := range []struct {
		code connect.Code
		text string
		want error
	}{
		{connect.CodeFailedPrecondition, `conch: lock "x": nobody holds it`, ErrNotHeld},
		{connect.CodeFailedPrecondition, `conch: lock "x\": nobody holds it": it is held with another token, 5`, ErrOtherToken},
		{connect.CodeFailedPrecondition, `conch: lock "x": several share it, 2 of them`, ErrShared},
		{connect.CodeFailedPrecondition, `conch: lock "x": others share it with no limit at the moment`, ErrLimit},
		{connect.CodeUnavailable, `conch: lock "x": the peer that may hold it does not answer: b`, ErrSilent},
		{connect.CodeUnavailable, `the peer is closed`, ErrClosed},
		{connect.CodeDeadlineExceeded, `conch: lock "x" is in use at this peer: lock not acquired`, ErrNotAcquired},
		{connect.CodeDeadlineExceeded, `conch: lock "x": lock not acquired (waits for b)`, ErrNotAcquired},
		{connect.CodeDeadlineExceeded, `context deadline exceeded (waits until a majority confirms)`, context.DeadlineExceeded},
		{connect.CodeUnimplemented, `conch: lock "x": locks cannot be shared with the algorithm lamport`, ErrNotShared},
		{connect.CodeUnimplemented, `locks remember nothing with the algorithm lamport`, ErrNotesUnsupported},
		{connect.CodeNotFound, `no such session: it has ended, and so have its holds; open a new one`, ErrNoSession},
		{connect.CodeUnknown, `conch: lock "x": nobody holds it`, nil},
	} {
		got := Decode(connect.NewError(c.code, c.text).WithRemote())
		if !errors.Is(got.Kind, c.want) || strings.Contains(got.Text, `"x`) || strings.Contains(got.Text, "open a new one") {
			t.Errorf("%s: got %q of kind %v, want %v", c.text, got, got.Kind, c.want)
		}
	}
}

func TestNamesAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../docs/internals/protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range kinds {
		if row := fmt.Sprintf("| `%s` | `%s` |", k.name, k.code); !strings.Contains(string(page), row) {
			t.Errorf("docs/internals/protocol.md lacks the row %s", row)
		}
	}
}
