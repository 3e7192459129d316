package ask

import (
	"bytes"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/view"
)

func TestWriteLocks(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	show.Locks(&out, conchtest.View())
	show.Silent(&out, conchtest.View())
	want := `LOCK  THROUGH PEER  FOR  LEASE  TOKEN  WAITING  BY
free  -             -    -      -      1        
held  b             1m   4s     7      8        root@b: ./job
lent  d?            -    3s     -      0        
old   d             0s   -      8      0        its peer does not answer
told  a             0s   1s     9      0        told to leave
and at least 2 more locks
no answer from d, for 3m: connection refused
`
	if got := out.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	out.Reset()
	show.Locks(&out, &view.View{Silent: conchtest.View().Silent})
	if got := out.String(); !strings.HasPrefix(got, "no lock is held or wanted, as far as is known\n") {
		t.Error(got)
	}
}

func TestWriteWhy(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"held": `held is held by root@b: ./job for 1m, through peer b
  token  7
  lease  another 4.1s, renewed while its peer reaches a majority
If the holder is stuck, stop its work first, because a forced unlock stops no thread. Then run: conch unlock held --force --token 7 --reason TEXT
waiting, in this order as far as is known:
  1  peer a  for 1m    first
  2  peer b  for 1h0m  second
  3  peer a  for 0s    third
  and 5 more
`,
		"free": `free has no known holder, but cannot be acquired yet
no holder is known; peer c is waiting for an answer from a and b
waiting, in this order as far as is known:
  1  peer c  for 1s  
`,
		"lent": "lent is possibly held through peer d, which does not answer (its lease ends in 3s unless it is renewed)\n",
		"old": `old is held for 0s, through peer d; peer d does not answer
  token  8
  lease  none: the lock stays with the holder until it leaves, and the peers wait for it
`,
		"told": `told is held for 0s, through peer a; that hold has ended, but is not released yet
  token  9
  lease  another 1s, and is not renewed
  ended  the hold is lost: me forced an unlock: why
`,
		"other": "other is not held, as far as is known\n",
	} {
		var out bytes.Buffer
		show.Why(&out, conchtest.View(), name, nil)
		if got := out.String(); got != want+"no answer from d, for 3m: connection refused\n" {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

// No command says that a lock is free if the view may lack its holder.
func TestIncompleteView(t *testing.T) {
	t.Parallel()
	v := conchtest.View()
	v.Incomplete = "no answer from b, d"
	var out bytes.Buffer
	show.Why(&out, v, "other", nil)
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
