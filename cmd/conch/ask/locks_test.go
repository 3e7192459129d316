package ask

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/view"
)

var noon = time.Date(2026, 11, 28, 12, 0, 0, 0, time.UTC)

// seen is a view with everything in it.
func seen() *view.View {
	return &view.View{
		Peer: "a", At: noon, More: 2,
		Locks: []view.Lock{
			{Name: "free", Waiters: []view.Waiter{{Peer: "c", Since: noon.Add(-time.Second), WaitsFor: []string{"a", "b"}}}},
			{
				Name:   "held",
				Holder: &view.Holder{Peer: "b", Token: 7, Label: "root@b: ./job", Since: noon.Add(-90 * time.Second), Deadline: noon.Add(4100 * time.Millisecond)},
				Waiters: []view.Waiter{
					{Peer: "a", Label: "first", Since: noon.Add(-time.Minute), WaitsFor: []string{"b"}},
					{Peer: "b", Label: "second", Since: noon.Add(-time.Hour)},
					{Peer: "a", Label: "third", Since: noon},
				},
				More: 5,
			},
			{Name: "lent", Lent: &view.Lent{Peer: "d", Until: noon.Add(3 * time.Second)}},
			{Name: "old", Holder: &view.Holder{Peer: "d", Token: 8, Since: noon, Silent: true}},
			{Name: "told", Holder: &view.Holder{Peer: "a", Token: 9, Since: noon, Deadline: noon.Add(time.Second), Ended: "the hold is lost: me has ended it: why"}},
		},
		Silent: []view.Silent{{Peer: "d", Reason: "connection refused", Since: noon.Add(-3 * time.Minute)}},
	}
}

func TestWriteLocks(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	show.Locks(&out, seen())
	show.Silent(&out, seen())
	want := `LOCK  HELD AT  FOR  LEASE  TOKEN  WAITING  BY
free  -        -    -      -      1        
held  b        1m   4s     7      8        root@b: ./job
lent  d?       -    3s     -      0        
old   d        0s   -      8      0        its peer does not answer
told  a        0s   1s     9      0        told to leave
and at least 2 more locks
no answer from d, for 3m: connection refused
`
	if got := out.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	out.Reset()
	show.Locks(&out, &view.View{Silent: seen().Silent})
	if got := out.String(); !strings.HasPrefix(got, "no lock is held or wanted, as far as is known\n") {
		t.Error(got)
	}
}

func TestWriteWhy(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"held": `held is held by root@b: ./job at peer b for 1m
  token  7
  lease  another 4.1s, renewed while its peer reaches a majority
waiting, in this order as far as is known:
  1  at a  for 1m    first
  2  at b  for 1h0m  second
  3  at a  for 0s    third
  and 5 more
`,
		"free": `free is held by nobody, as far as is known
no holder is known; peer c is waiting for an answer from a and b
waiting, in this order as far as is known:
  1  at c  for 1s  
`,
		"lent": "lent is possibly held at peer d, which does not answer (its lease ends in 3s unless it is renewed)\n",
		"old": `old is held at peer d for 0s; d does not answer
  token  8
  lease  none: the lock stays with the holder until it leaves, and the peers wait for it
`,
		"told": `told is held at peer a for 0s; that hold has ended, but is not released yet
  token  9
  lease  another 1s, and is not renewed
  ended  the hold is lost: me has ended it: why
`,
		"other": "other is held by nobody, as far as is known\n",
	} {
		var out bytes.Buffer
		show.Why(&out, seen(), name)
		if got := out.String(); got != want+"no answer from d, for 3m: connection refused\n" {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

// No command says that a lock is free if the view may lack its holder.
func TestIncompleteView(t *testing.T) {
	t.Parallel()
	v := seen()
	v.Incomplete = "no answer from b, d"
	var out bytes.Buffer
	show.Why(&out, v, "other")
	show.Locks(&out, v)
	show.Locks(&out, &view.View{Incomplete: v.Incomplete})
	if err := new(viewOptions).leader(&out, view.Holder{Silent: true}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"cannot tell whether other is held: no answer from b, d\n", "free  ?", "other locks may be held, too: no answer from b, d\n",
		"cannot tell which locks are held: no answer from b, d\n", "cannot tell who leads",
	} {
		if got := out.String(); !strings.Contains(got, want) || strings.Contains(got, "nobody") || strings.Contains(got, "no lock") {
			t.Errorf("got\n%s\nwant %q", got, want)
		}
	}
}

func TestWaitingFor(t *testing.T) {
	t.Parallel()
	l := seen().Lock("held")
	for place, want := range map[int]string{
		0: "waiting for held: held by root@b: ./job at peer b for 1m",
		2: "waiting for held (number 2 of 8): held by root@b: ./job at peer b for 1m",
	} {
		if got := waitingFor("held", place, &l, noon); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// conch why and a waiting conch lock give the same reason, whatever the state of the lock.
func TestOneSentenceForEveryWait(t *testing.T) {
	t.Parallel()
	v := seen()
	holder := *v.Lock("held").Holder
	v.Locks = append(v.Locks, view.Lock{Name: "shared", Holder: &holder, Sharers: []view.Holder{holder, holder}})
	for _, v.Blocked = range []string{"", "no majority: c and d are down"} {
		for _, listed := range v.Locks {
			var why strings.Builder
			show.Why(&why, v, listed.Name)
			l := v.Lock(listed.Name)
			_, reason, _ := strings.Cut(waitingFor(l.Name, 0, &l, noon), ": ")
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
	v := seen()
	l.tell(1, v.Lock("held"))
	l.end()
	if got, want := out.String(), "\r\x1b[Kwaiting for held (…\r\x1b[K"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	out.Reset()
	newWaitLine(&out, "x").end()
	if out.Len() != 0 {
		t.Errorf("a wait of no time is written: %q", out.String())
	}
}
