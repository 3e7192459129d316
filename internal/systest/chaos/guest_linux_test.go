package chaos

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/conchlock/conch"
)

// guests is how many clients of one peer share each hall.
const guests = 2

// visitHall wants a lock that is shared again and again until ctx ends: as a reader or a writer, or
// some of the places.
func visitHall(ctx context.Context, peer *conch.Peer, o task, hall string, random *rand.Rand) error {
	conn, err := net.Dial("unix", o.Socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	t := &teller{conn, bufio.NewReader(conn)}
	if _, err := t.tell("peer", o.Index); err != nil {
		return err
	}
	if _, err := t.tell("hall", hall); err != nil {
		return err
	}
	room := halls[hall]
	for pause(ctx, time.Duration(random.Int64N(int64(thinks)))) {
		takes := 1 + random.IntN(4)/3
		mutex := peer.Semaphore(hall, room).Locker(takes)
		if room == readers {
			takes, mutex = 1, peer.RWMutex(hall).RLocker()
		}
		if random.IntN(6) == 0 {
			takes, mutex = room, peer.Mutex(hall)
		}
		patience := time.Minute
		if random.IntN(20) == 0 {
			patience = time.Duration(random.Int64N(int64(50 * time.Millisecond)))
		}
		limited, cancel := context.WithTimeout(ctx, patience)
		hold, err := mutex.Lock(limited)
		cancel()
		if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
			continue
		}
		if err != nil {
			return err
		}
		if err := stayInHall(t, hold, takes, room, random); err != nil {
			return err
		}
	}
	return nil
}

// stayInHall uses the resource for a while, and leaves. Half of the writers become readers first.
func stayInHall(t *teller, hold *conch.Hold, takes, room int, random *rand.Rand) error {
	if err := useHall(t, hold, takes, random); err != nil {
		return err
	}
	if takes == room && room == readers && random.IntN(2) == 0 && hold.Downgrade() == nil {
		if err := useHall(t, hold, 1, random); err != nil {
			return err
		}
	}
	how := "unlocked"
	if err := hold.Unlock(); errors.Is(err, conch.ErrLost) || errors.Is(err, conch.ErrClosed) {
		how = "lost"
	} else if err != nil {
		return err
	}
	_, err := t.tell("left", how)
	return err
}

func useHall(t *teller, hold *conch.Hold, takes int, random *rand.Rand) error {
	if _, err := t.tell("enter", fmt.Sprintf("%d/%d/%d", hold.Token(), hold.Lowest(), takes)); err != nil {
		return err
	}
	for range 1 + random.IntN(3) {
		if _, err := t.tell("use", "-"); err != nil {
			return err
		}
		if !pause(hold.Context(), time.Duration(random.Int64N(int64(works)))) {
			break
		}
	}
	_, err := t.tell("exit", "-")
	return err
}
