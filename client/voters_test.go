package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

var byAnna = conch.Request{By: "anna", Reason: "new machines"}

func managed(cfg *conch.Config) { cfg.Managed = true }

// changer is a peer or a client.
type changer interface {
	ChangeVoters(context.Context, conch.Change, conch.Request, func(view.Step)) (view.Voters, error)
}

// change makes a change, and returns the names of the voters after it.
func change(t *testing.T, at changer, c conch.Change) (voters string) {
	t.Helper()
	v, err := at.ChangeVoters(t.Context(), c, byAnna, nil)
	if err != nil {
		t.Fatalf("%+v: %v", c, err)
	}
	for _, m := range v.Members {
		if m.Voter {
			voters += m.Name
		}
	}
	return voters
}

func adding(name string) conch.Change { return conch.Change{Add: name, Addr: virtual.Addr(name)} }

// contend takes a lock at some peers all the time. The function that it returns stops that, and
// returns the longest wait.
func contend(t *testing.T, peers ...*conch.Peer) (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	waits := make([]time.Duration, len(peers))
	for i, p := range peers {
		all.Go(func() {
			for ; ctx.Err() == nil; <-time.After(100 * time.Millisecond) {
				began := time.Now()
				if err := p.Mutex("busy").Do(t.Context(), func(context.Context, conch.Token) error { return nil }); err != nil {
					t.Error(err)
					return
				}
				waits[i] = max(waits[i], time.Since(began))
			}
		})
	}
	t.Cleanup(all.Wait)
	return func() (longest time.Duration) {
		cancel()
		all.Wait()
		for _, w := range waits {
			longest = max(longest, w)
		}
		return longest
	}
}

// A hold that began before the first change moves to a peer that has no voter in common with it.
func TestHoldOutlivesAllVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3, managed)
		for _, name := range []string{"d", "e", "f"} {
			c.Add(name)
		}
		hold, err := c.Client("a,f").Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := hold.SetNote(t.Context(), []byte("kept")); err != nil {
			t.Fatal(err)
		}
		stop := contend(t, c.Peer("a"), c.Peer("b"), c.Peer("c"))
		for i, want := range []string{"bcd", "cde", "def"} {
			replace, began := adding("def"[i:i+1]), time.Now()
			replace.Remove = "abc"[i : i+1]
			if got := change(t, c.Client("b"), replace); got != want || time.Since(began) > 3*conch.DefaultTTL+time.Second {
				t.Fatalf("the voters are %s after %s, want %s", got, time.Since(began), want)
			}
		}
		if longest := stop(); longest > conch.DefaultTTL/4 {
			t.Errorf("a Lock has waited for %s", longest)
		}
		for _, name := range []string{"c", "b", "a"} {
			c.Crash(name)
		}
		<-time.After(time.Minute)
		if note, err := hold.Note(t.Context()); string(note) != "kept" || hold.Unlock() != nil {
			t.Errorf("the note is %q: %v", note, err)
		}
	})
}

// A client without a session does not hear of the ID that the cluster gets with its first change.
func TestIdleClientSaysThatAllVotersMayBeNew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 1, managed)
		c.Add("d")
		idle := c.Client("a,d")
		if _, err := idle.Status(t.Context()); err != nil {
			t.Fatal(err)
		}
		change(t, c.Peer("a"), conch.Change{Remove: "a", Add: "d", Addr: virtual.Addr("d")})
		c.Crash("a")
		if _, err := idle.Status(t.Context()); !errors.Is(err, client.ErrOtherCluster) || !strings.Contains(err.Error(), "restart this program") {
			t.Errorf("got %v", err)
		}
		if _, err := c.Client("a,d").Status(t.Context()); err != nil {
			t.Errorf("a new client: %v", err)
		}
	})
}

// Holds stay at their peer, and their leases follow the TTL.
func TestHoldsFollowTheTTL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3, managed)
		var holds []*conch.Hold
		remote := c.Client("a,b", func(cfg *client.Config) { cfg.TTL, cfg.Eager = time.Minute, true })
		for _, take := range []func(context.Context, ...conch.Option) (*conch.Hold, error){remote.Mutex("x").Lock, remote.RWMutex("y").RLock, c.Peer("a").Mutex("z").Lock} {
			hold, err := take(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			holds = append(holds, hold)
		}
		for _, ttl := range []time.Duration{30 * time.Second, time.Second, 20 * time.Second, 500 * time.Millisecond, 5 * time.Second} {
			change(t, c.Peer("c"), conch.Change{TTL: ttl})
			for range 80 {
				if <-time.After(470 * time.Millisecond); len(c.Peer("a").Status().Locks) != len(holds) {
					t.Fatalf("with a TTL of %s, a has only %+v", ttl, c.Peer("a").Status().Locks)
				}
			}
			for _, h := range holds {
				if left := time.Until(h.Deadline()); h.Context().Err() != nil || h.TTL() != ttl || left > ttl || left < ttl/3 {
					t.Fatalf("with a TTL of %s, %s has %s of %s left: %v", ttl, h.Lock(), left, h.TTL(), context.Cause(h.Context()))
				}
			}
		}
	})
}

func TestWrongAddressHarmsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3, managed)
		remote := c.Client("a")
		_, err := remote.ChangeVoters(t.Context(), conch.Change{Add: "d", Addr: "typo.invalid:7400"}, byAnna, nil)
		if !errors.Is(err, conch.ErrRefusedChange) || !strings.Contains(err.Error(), "d to answer at typo.invalid:7400") {
			t.Fatalf("got %v", err)
		}
		if v, err := remote.Voters(t.Context()); err != nil || v.Survives != 1 || v.Members[3].Voter {
			t.Fatalf("got %+v, %v", v, err)
		}
		c.Add("d")
		if got := change(t, remote, adding("d")); got != "abcd" {
			t.Errorf("the voters are %s", got)
		}
	})
}

func TestWipedVoterIsReplacedByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3, managed)
		if err := c.Peer("a").SetNote(t.Context(), "x", 0, []byte("kept"), byAnna); err != nil {
			t.Fatal(err)
		}
		c.Wipe("b")
		c.Restart("b")
		c.Settle()
		if v, _ := c.Peer("a").Voters(t.Context()); v.Members[1].State != view.MemberWiped || v.Survives != 0 {
			t.Fatalf("got %+v", v)
		}
		change(t, c.Client("b"), conch.Change{Remove: "b", Add: "b"})
		<-time.After(time.Second) // A new voter copies the notes once it has its vote (rule V12).
		c.Crash("a")
		if note, err := c.Peer("b").Note(t.Context(), "x", 0); string(note) != "kept" {
			t.Errorf("the note is %q: %v", note, err)
		}
	})
}

// The peer that makes a change, or another one, crashes at each report of its progress.
func TestInterruptedChangeGoesOn(t *testing.T) {
	for n := range 2 * 5 {
		synctest.Test(t, func(t *testing.T) {
			c, victim, reports := conchtest.New(t, 3, managed), "ab"[n%2:][:1], 0
			c.Add("d")
			replace := adding("d")
			replace.Remove = "c"
			_, err := c.Client("a").ChangeVoters(t.Context(), replace, byAnna, func(view.Step) {
				if reports++; reports == n/2+1 {
					c.Crash(victim)
				}
			})
			if err != nil && !errors.Is(err, conch.ErrUndecided) {
				t.Errorf("%s crashes at report %d: %v", victim, n/2+1, err)
			}
			c.Restart(victim)
			c.Settle()
			if got := change(t, c.Peer("b"), replace); got != "abd" {
				t.Errorf("%s crashes at report %d: the voters are %s", victim, n/2+1, got)
			}
		})
	}
}

func TestTwoOperatorsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3, managed)
		var all sync.WaitGroup
		for at, name := range map[string]string{"a": "d", "b": "e"} {
			c.Add(name)
			all.Go(func() {
				if _, err := c.Peer(at).ChangeVoters(t.Context(), adding(name), byAnna, nil); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if v, _ := c.Peer("c").Voters(t.Context()); v.Version != 4 || v.Survives != 2 {
			t.Errorf("got %+v", v)
		}
	})
}

func TestUnmanagedClusterSaysHowToOptIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := conchtest.New(t, 3).Client("a").ChangeVoters(t.Context(), conch.Change{Remove: "c"}, byAnna, nil)
		if !errors.Is(err, conch.ErrUnmanaged) || !strings.Contains(err.Error(), "managed = true") {
			t.Errorf("got %v", err)
		}
	})
}

func TestChangesAreAudited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		c := conchtest.New(t, 1, func(cfg *conch.Config) { cfg.Dir = dir })
		_ = c.Peer("a").SetNote(t.Context(), "x", 0, nil, byAnna)
		c.Stop("a")
		peer, err := virtual.NewWorld().Join(t.Context(), conch.Config{Name: "a", Peers: virtual.Peers(1), Dir: dir, Managed: true})
		if err != nil {
			t.Fatal(err)
		}
		defer peer.Close()
		change(t, peer, conch.Change{TTL: time.Minute, DryRun: true})
		change(t, peer, conch.Change{TTL: time.Second})
		log, _ := os.ReadFile(filepath.Join(dir, "audit.log"))
		for _, event := range []string{"asked for", "done"} {
			want := fmt.Sprintf(`"event":"voters %s","version":1,"step":"the TTL changes from 5s to 1s","voters":["a"],"ttl":"1s","by":"anna"`, event)
			if !strings.Contains(string(log), want) || strings.Contains(string(log), "to 1m") {
				t.Errorf("want %s in:\n%s", want, log)
			}
		}
	})
}

// onAsked is a log that calls a function just before a step is proposed.
type onAsked func()

func (onAsked) Enabled(context.Context, slog.Level) bool { return true }
func (f onAsked) WithAttrs([]slog.Attr) slog.Handler     { return f }
func (f onAsked) WithGroup(string) slog.Handler          { return f }

func (f onAsked) Handle(_ context.Context, r slog.Record) error {
	if strings.HasSuffix(r.Message, "cluster was asked for") {
		f()
	}
	return nil
}

// The log does not hold the change up, so a report may still come before the crash. Such a run shows
// nothing, and is repeated.
func TestPeerDiesBeforeItsFirstReport(t *testing.T) {
	for range 100 {
		if crashBeforeReport(t) {
			return
		}
	}
	t.Error("the peer has always reported before its crash")
}

func crashBeforeReport(t *testing.T) (inTime bool) {
	t.Helper()
	inTime = true
	synctest.Test(t, func(t *testing.T) {
		asked := make(chan struct{})
		c := conchtest.New(t, 3, managed, func(cfg *conch.Config) {
			cfg.Logger = slog.New(onAsked(func() {
				close(asked)
				<-time.After(time.Second)
			}))
		})
		<-time.After(3 * conch.DefaultTTL)
		remote, ended := c.Client("a"), make(chan error, 1)
		ask := func() {
			_, err := remote.ChangeVoters(t.Context(), conch.Change{Remove: "c"}, byAnna, func(view.Step) { inTime = false })
			ended <- err
		}
		go ask()
		<-asked
		c.Crash("a")
		if err := <-ended; !inTime {
			return
		} else if !errors.Is(err, client.ErrNoPeer) || !errors.Is(err, conch.ErrUndecided) {
			t.Errorf("got %v", err)
		}
		ask()
		if err := <-ended; !errors.Is(err, client.ErrNoPeer) || errors.Is(err, conch.ErrUndecided) {
			t.Errorf("from a peer that was down before, got %v", err)
		}
	})
	return inTime
}
