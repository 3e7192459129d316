package apitest

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// What is removed takes no room in the end, also after a restart. If a voter was absent, that takes
// another removal.
func TestRemovalFreesAllRoom(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		if kind != holdkind.Plain {
			longtest.Skip(t)
		}
		c := kind.Cluster(t, 4)
		d := c.Peer("d")
		for i := range 20 {
			kindCluster{c, t, kind}.runs(c.Client("a"), fmt.Sprint("job ", i), "1")
			if _, err := d.Forget(t.Context(), fmt.Sprint("job ", i), 0, "", operator); err != nil {
				t.Fatal(err)
			}
		}
		if used := roomUsed(c); used != 0 {
			t.Errorf("%d bytes are used", used)
		}

		setNote(t, d, "x", "old")
		c.Stop("c")
		setNote(t, d, "x", "")
		time.Sleep(time.Minute) // The term ends, so that nobody hears when c has fetched the empty memo.
		c.Restart("c")
		if used := roomUsed(c); used == 0 {
			t.Error("the empty memo is gone although a voter has missed it")
		}
		wantNote(t, d, "x", "")
		setNote(t, d, "x", "")
		roomUsed(c)
		for _, voter := range []string{"a", "b", "c"} {
			c.Restart(voter)
		}
		if used := roomUsed(c); used != 0 {
			t.Errorf("%d bytes are used after a restart", used)
		}
		setNote(t, d, "x", "new")
		wantNote(t, d, "x", "new")
	})
}

// roomUsed returns how many bytes the voters use once they have come to rest.
func roomUsed(c *conchtest.Cluster) (used int64) {
	c.Settle()
	time.Sleep(15 * time.Second)
	synctest.Wait()
	for _, p := range c.Peers() {
		used += p.Status().Store.Used
	}
	return used
}
