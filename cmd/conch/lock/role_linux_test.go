package lock

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/testkit/holdkind"
)

// playRole runs the Go program of TestNesting, if the arguments ask for that.
func playRole(args []string) {
	if len(args) == 0 || args[0] != "nested" {
		return
	}
	switch err := requestNested(args[1], holdkind.Kind(args[2]), nestedCase{own: args[3], wait: args[4], share: args[5]}); {
	case err == nil:
		fmt.Println(granted)
	case errors.Is(err, conch.ErrTaken):
		fmt.Println(taken)
	case errors.Is(err, context.DeadlineExceeded):
		fmt.Println(timedOut)
	case errors.Is(err, conch.ErrSelfDeadlock):
		fmt.Println(err)
	default:
		panic(err)
	}
	os.Exit(0)
}

func requestNested(lock string, kind holdkind.Kind, c nestedCase) error {
	ctx := context.Background()
	locks, err := client.Dial(ctx, client.Config{})
	if err != nil {
		return err
	}
	defer locks.Close()
	same := locks.Mutex(lock).With(kind.Options()...)
	if c.own != "" {
		outer := same
		if strings.Contains(c.own, "job") {
			outer = outer.With(conch.Once("k"))
		}
		hold, err := outer.Lock(ctx)
		if err == nil && c.own == "downgraded job" {
			err = hold.Downgrade()
		}
		if err != nil {
			return err
		}
		ctx = hold.Context()
	}
	if c.wait == limited || c.wait == wrapped {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
	}
	m := map[string]*conch.Mutex{"": locks.Mutex(lock), "same": same, "reader": locks.RWMutex(lock).RLocker()}[c.share]
	switch {
	case c.share == "reserve":
		err = locks.Mutex(lock).Reservation(conch.NewOwner()).Acquire(ctx, time.Minute)
	case c.wait == try:
		_, err = m.TryLock(ctx)
	default:
		_, err = m.Lock(ctx)
	}
	return err
}
