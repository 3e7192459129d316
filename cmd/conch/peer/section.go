package peer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/lab/cluster"
	"github.com/conchlock/conch/internal/sys/backoff"
)

// section is how a peer enters the critical section by itself.
type section settings.Section

// enterRepeatedly enters the critical section again and again. It returns nil
// when all entries are made.
func enterRepeatedly(ctx context.Context, peer *conch.Peer, o section, out *show.Lines) error {
	random := o.random(peer.Name())
	mutex := peer.Mutex(o.Lock)
	awaitPeers(ctx, peer, o.patience)
	for i := 0; o.Entries == 0 || i < o.Entries; {
		if !backoff.Sleep(ctx, around(random, o.Every)) {
			return nil
		}
		work := around(random, o.Work)
		err := mutex.Do(ctx, func(ctx context.Context, token conch.Token) error {
			return o.critical(ctx, peer.Name(), token, work)
		})
		switch {
		case errors.Is(err, context.Canceled) || errors.Is(err, conch.ErrClosed):
			return nil
		case errors.Is(err, conch.ErrLost): // somebody else may be inside by now: it does not count
			out.Printf("%s lost the lock while it was inside", peer.Name())
			continue
		case err != nil:
			return err
		}
		i++
	}
	out.Printf("%s has made its %d entries", peer.Name(), o.Entries)
	return nil
}

// patience returns how long to wait for the other peers. A run with a kill must not begin while they
// are still being started, which can take seconds on Windows: nobody would watch the lingering peer yet.
func (o section) patience() time.Duration {
	if _, err := os.Stat(o.File); o.Linger > 0 && err != nil {
		return 30 * time.Second
	}
	return time.Second
}

// awaitPeers waits until every peer is there, so that the first wishes compete
// as later ones do; but not for long, since a wish says for whom it waits.
func awaitPeers(ctx context.Context, peer *conch.Peer, patience func() time.Duration) {
	const every = 5 * time.Millisecond
	missing := func(p conch.PeerStatus) bool { return !p.Up }
	for waited := time.Duration(0); waited < patience(); waited += every {
		if !slices.ContainsFunc(peer.Status().Peers, missing) || !backoff.Sleep(ctx, every) {
			return
		}
	}
}

// critical is the critical section: it writes to the shared file when it comes
// in and when it goes out. If the hold is lost, it is out already, and has
// nothing to say.
func (o section) critical(ctx context.Context, name string, token conch.Token, work time.Duration) error {
	if err := o.write("enter", name, token); err != nil {
		return err
	}
	if err := o.stay(ctx, work); err != nil {
		return err
	}
	if err := context.Cause(ctx); errors.Is(err, conch.ErrLost) && !errors.Is(err, conch.ErrClosed) {
		return err
	}
	return o.write("exit", name, token)
}

// stay spends the time inside. The peer whose enter line has the number linger
// stays until its hold ends, so that whoever wants to kill it inside can take
// the time. If that hold is lost first, later peers stay until the kill is done.
func (o section) stay(ctx context.Context, work time.Duration) error {
	if o.Linger > 0 {
		text, err := os.ReadFile(o.File)
		if err != nil {
			return fmt.Errorf("critical section: %w", err)
		}
		enters := bytes.Count(text, []byte("enter "))
		if enters == o.Linger {
			<-ctx.Done()
		}
		for enters > o.Linger && o.killIsDue() {
			if !backoff.Sleep(ctx, 5*time.Millisecond) {
				break
			}
		}
	}
	backoff.Sleep(ctx, work)
	return nil
}

func (o section) killIsDue() bool {
	_, err := os.Stat(o.File + cluster.KillDue)
	return err == nil
}

// write appends one line to the shared file, in one write, so that lines of
// different peers cannot mix.
func (o section) write(what, name string, token conch.Token) error {
	if o.File == "" {
		return nil
	}
	f, err := os.OpenFile(o.File, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("critical section: %w", err)
	}
	_, err = fmt.Fprintf(f, "%s %s %d\n", what, name, token)
	return errors.Join(err, f.Close())
}

// random returns the peer's source of chance. Peers of one seed differ by name.
func (o section) random(name string) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(name))
	return rand.New(rand.NewPCG(cmp.Or(o.Seed, rand.Uint64()), h.Sum64()))
}

// around returns a duration between half and one and a half of d.
func around(random *rand.Rand, d time.Duration) time.Duration {
	return d/2 + time.Duration(random.Int64N(int64(d)+1))
}
