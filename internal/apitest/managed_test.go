package apitest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/certstest"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// The bad days of managed clusters are tested in virtual time, in internal/peer. This test has
// real connections, certificates and directories. The only vote goes from a to b.
func TestManagedWithTLS(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	authority, addrs, dirs := certstest.New(t, t.TempDir()), addresses(t, 3), map[string]string{"a": t.TempDir(), "b": t.TempDir(), "c": t.TempDir()}
	join := func(name string) *conch.Peer {
		peer, err := conch.Join(ctx, conch.Config{
			Name: name, Peers: conch.Peers{"a": addrs["a"], name: addrs[name]}, TTL: time.Second,
			Managed: true, Dir: dirs[name], TLS: conch.TLS{Cert: authority.Peer(t, name)},
		})
		must(err)
		t.Cleanup(func() { _ = peer.Close() })
		return peer
	}
	must(state.Found(dirs["a"], "a", time.Now()))
	a, b := join("a"), join("b")
	join("c")
	at := env.Open(a).Node
	become := func(members ...algo.Member) {
		t.Helper()
		now := at.Membership().Configuration
		_, err := at.Agreement.Propose(ctx, membership.Change{Base: now.Version, Members: members, TTL: now.TTL})
		must(err)
	}
	await := func(peer *conch.Peer, what func() bool) {
		t.Helper()
		found := errors.New("found")
		err := peer.WatchPeers(ctx, func(conch.Status) error {
			if what() {
				return found
			}
			return nil
		})
		if !errors.Is(err, found) {
			t.Fatalf("%v: %+v", err, peer.Status())
		}
	}
	voter := algo.Member{Name: "a", Addr: addrs["a"], Votes: true}
	become(voter, algo.Member{Name: "b", Addr: addrs["c"]})
	await(a, func() bool { return strings.Contains(a.Status().Peers[0].Reason, "peer c") })
	become(voter, algo.Member{Name: "b", Addr: addrs["b"]})
	await(a, func() bool { s := at.Membership().Peers[1]; return s.Up && s.Known })
	heir := algo.Member{Name: "b", Addr: addrs["b"], Votes: true}
	become(voter, heir)
	become(heir)
	await(b, func() bool { return len(b.Status().Peers) == 0 })
	must(errors.Join(a.Close(), b.Close()))
	_, err := join("b").Mutex("x").Lock(ctx)
	must(err)
}

func TestManagedIsRefused(t *testing.T) {
	for want, cfg := range map[string]conch.Config{"needs a directory": {}, "use relay": {Algorithm: "lamport", Dir: t.TempDir()}} {
		cfg.Name, cfg.Peers, cfg.Managed = "a", addresses(t, 1), true
		_, joined := conch.Join(t.Context(), cfg)
		for _, err := range []error{cfg.Check(), joined} {
			if wrong, ok := errors.AsType[*conch.ConfigError](err); !ok || wrong.Field != "Managed" || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	}
}

// A voter that opts in while it is blank from a change of its list would lose its vote for good.
func TestManagedIsRefusedWithAnotherList(t *testing.T) {
	addrs, dirs := addresses(t, 4), map[string]string{"a": t.TempDir(), "d": t.TempDir()}
	join := func(name string, managed bool, voters ...string) error {
		peer, err := conch.Join(t.Context(), conch.Config{Name: name, Peers: addrs, Voters: voters, Dir: dirs[name], Managed: managed})
		if err != nil {
			return err
		}
		return peer.Close()
	}
	if err := errors.Join(join("a", false, "a", "b", "c"), join("d", false, "a", "b", "c")); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := join("a", true, "a", "b", "d"); err == nil || !strings.Contains(err.Error(), "the list of voters has changed") {
			t.Errorf("got %v", err)
		}
	}
	if err := errors.Join(join("a", false, "a", "b", "d"), join("d", true, "a", "b", "d")); err != nil {
		t.Errorf("without the setting, or without a vote to lose, got %v", err)
	}
}
