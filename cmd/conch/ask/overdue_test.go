package ask

import (
	"context"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// Nobody takes the lock when a job becomes overdue, and the watch shows it all the same.
func TestWhyWatchesTheTime(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	_, addr := conchtest.Alone(t)
	why := conchtest.Start(t, addr, "why", "x", "--watch")
	why.Line()
	c, err := client.Dial(t.Context(), client.Config{Addr: addr})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Mutex("x").Do(t.Context(), func(context.Context, conch.Token) error { return nil }, conch.Every(time.Second, 0)); err != nil {
		t.Fatal(err)
	}
	why.Await("overdue")
}
