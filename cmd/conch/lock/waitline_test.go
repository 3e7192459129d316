package lock

import (
	"bytes"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/view"
)

func TestWaitingFor(t *testing.T) {
	t.Parallel()
	l := conchtest.View().Lock("held")
	for place, want := range map[int]string{
		0: "waiting for held: held by root@b: ./job for 1m, through peer b",
		2: "waiting for held (number 2 of 8): held by root@b: ./job for 1m, through peer b",
	} {
		if got := waitingFor("held", place, &l, conchtest.Noon()); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestReaderWaitsBehindWriter(t *testing.T) {
	t.Parallel()
	l := view.Lock{Holder: &view.Holder{Peer: "a", Label: "backup", Share: "1"}, Waiters: []view.Waiter{{Label: "prune"}, {Share: "1"}}}
	const want = "waiting for data (number 2 of 2): behind prune, which waits for the whole lock"
	if got := waitingFor("data", 2, &l, conchtest.Noon()); got != want {
		t.Errorf("the reader is told: %s", got)
	}
	if got := waitingFor("data", 1, &l, conchtest.Noon()); !strings.Contains(got, ": held by backup") {
		t.Errorf("the writer is told: %s", got)
	}
}

// conch why and a waiting conch lock give the same reason, whatever the state of the lock.
func TestOneSentenceForEveryWait(t *testing.T) {
	t.Parallel()
	v := conchtest.View()
	holder := *v.Lock("held").Holder
	v.Locks = append(v.Locks, view.Lock{Name: "shared", Holder: &holder, Sharers: []view.Holder{holder, holder}})
	for _, v.Blocked = range []string{"", "no majority: c and d are down"} {
		for _, listed := range v.Locks {
			var why strings.Builder
			show.Why(&why, v, listed.Name, nil)
			l := v.Lock(listed.Name)
			_, reason, _ := strings.Cut(waitingFor(l.Name, 0, &l, conchtest.Noon()), ": ")
			if !strings.Contains(why.String(), reason+"\n") || !strings.Contains(reason, v.Blocked) {
				t.Errorf("conch lock says %q, and conch why says\n%s", reason, &why)
			}
		}
	}
}

// The line is written over, fits the terminal, and is gone in the end.
func TestWaitLine(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	l := newWaitLine(&out, "held")
	l.width = func() int { return 20 }
	v := conchtest.View()
	l.tell(1, v.Lock("held"))
	l.end()
	if got, want := out.String(), "\r\x1b[Kwaiting for held (…\r\x1b[K"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	out.Reset()
	l = newWaitLine(&out, "held")
	l.tell(0, v.Lock("held"))
	l.above(func(text string) { out.WriteString(text) })("a warning")
	l.end()
	if !strings.Contains(out.String(), "\r\x1b[Ka warning") {
		t.Errorf("a warning continues the line: %q", out.String())
	}
	out.Reset()
	newWaitLine(&out, "x").end()
	if out.Len() != 0 {
		t.Errorf("a wait of no time is written: %q", out.String())
	}
}
