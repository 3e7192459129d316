package apitest

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/conchlock/conch"
)

func TestVoterWithoutDirectoryKeepsNoRecords(t *testing.T) {
	t.Parallel()
	ctx, by := t.Context(), conch.Request{By: "test"}
	peer, err := conch.Join(ctx, conch.Config{Name: "a", Peers: addresses(t, 1), TTL: long})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = peer.Close() })

	write := func(note string, opts ...conch.Option) error {
		hold, err := peer.Mutex("x").Lock(ctx, opts...)
		if err != nil {
			return err
		}
		return errors.Join(hold.SetNote(ctx, []byte(note)), hold.Unlock())
	}
	job := func(opts ...conch.Option) error {
		return peer.Mutex("job").Do(ctx, func(context.Context, conch.Token) error {
			t.Error("the job runs")
			return nil
		}, append(opts, conch.Once("today"))...)
	}

	for what, err := range map[string]error{
		"a note":                write("text"),
		"a note from outside":   peer.SetNote(ctx, "x", 0, []byte("text"), by),
		"a job":                 job(),
		"a job that also leads": job(conch.AsLeader()),
	} {
		if !errors.Is(err, conch.ErrNotesUnsupported) || !strings.Contains(err.Error(), "Config.Dir") {
			t.Errorf("%s: %v", what, err)
		}
	}
	if err := write("10.0.0.1:8080", conch.AsLeader()); err != nil {
		t.Errorf("a leader's note: %v", err)
	}
	if err := write(""); err != nil {
		t.Errorf("the removal of that note: %v", err)
	}
}
