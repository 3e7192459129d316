package ask

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/view"
)

func TestPrune(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, testPrune)
}

func testPrune(t *testing.T, at conchtest.Peer) {
	if err := at.Kind.Mutex(t, at.Client, "bill-job").Do(t.Context(), func(context.Context, conch.Token) error { return nil }, conch.Once("1")); err != nil {
		t.Fatal(err)
	}
	at.Release("bill-job")
	for _, step := range []struct {
		line string
		code int
		want string
	}{
		{"note set bill-1 a", exit.OK, ""},
		{"note set bill-2 b", exit.OK, ""},
		{"prune --notes --yes", exit.Misused, "name a prefix"},
		{"prune bill- --all --notes", exit.Misused, "either a prefix or --all"},
		{"prune bill-", exit.Misused, "one of --notes, --jobs and --released"},
		{"prune bill- --notes --released", exit.Misused, "one of --notes, --jobs and --released"},
		{"prune bill- --released --older-than 1d", exit.Misused, "have no age"},
		{"prune bill- --released --yes", exit.False, "found no empty records"},
		{"prune bill- --jobs", exit.Misused, "needs an age"},
		{"prune bill- --notes --older-than 1d", exit.Misused, "notes have no age"},
		{"prune bill-* --notes --yes", exit.False, "leave out the *"},
		{"prune bil- --notes --yes", exit.False, `found no notes with the prefix "bil-"`},
		{"prune bill- --notes", exit.False, "nothing was changed: This removes 2 notes"},
		{"prune bill- --notes --dry-run --json", exit.OK, `{"matches":2}`},
		{"prune bill- --notes --yes", exit.OK, "Removed 2 notes."},
		{"prune bill- --jobs --older-than 90d --yes", exit.False, "found no job records older than"},
		{"prune --all --jobs --older-than 0s", exit.False, "can then run again"},
		{"prune --all --jobs --older-than 0s --yes --json", exit.OK, `{"removed":1,"busy":0}`},
	} {
		if code, out, errs := runConch(t, append(strings.Fields(step.line), "--addr", at.Addr)...); code != step.code || !strings.Contains(out+errs, step.want) {
			t.Errorf("%s: exit %d, want %d and %q: %s%s", step.line, code, step.code, step.want, out, errs)
		}
	}
}

// A peer that refuses a watch has answered.
func TestTooManyWatches(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	c, err := client.New(client.Config{Addr: addr})
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	defer all.Wait()
	defer c.Close()
	for i := range 256 {
		begun := make(chan struct{})
		tell := sync.OnceFunc(func() { close(begun) })
		all.Go(func() {
			defer tell()
			_ = c.Watch(t.Context(), fmt.Sprint(i), func(view.View) error { tell(); return nil })
		})
		<-begun
	}
	if code, _, errs := runConch(t, "why", "another", "--watch", "--addr", addr); code != exit.TooMany || !strings.Contains(errs, "watches 256 locks") {
		t.Errorf("exit %d: %s", code, errs)
	}
}
