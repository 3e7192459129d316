package join_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
)

func by() conch.Request { return conch.Request{By: "test"} }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// journal collects what peers log.
type journal struct {
	mu   sync.Mutex
	text strings.Builder
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(b)
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.String()
}

// world runs machines in virtual time.
type world struct {
	*virtual.World
	t   *testing.T
	log journal

	mu    sync.Mutex
	peers map[string]*conch.Peer
}

func inWorld(t *testing.T, test func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{World: virtual.NewWorld(), t: t, peers: make(map[string]*conch.Peer)}
		defer func() {
			for _, p := range w.peers {
				_ = p.Close()
			}
			if t.Failed() {
				t.Log(w.log.String())
			}
		}()
		test(t, w)
	})
}

// try starts a machine, and gives it a minute to join.
func (w *world) try(cfg conch.Config) (*conch.Peer, error) { return w.tryFor(time.Minute, cfg) }

func (w *world) tryFor(limit time.Duration, cfg conch.Config) (*conch.Peer, error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), limit)
	defer cancel()
	cfg.Logger = slog.New(slog.NewTextHandler(&w.log, &slog.HandlerOptions{Level: slog.LevelWarn})).With("at", cfg.Name)
	p, err := w.Join(ctx, cfg)
	if err == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.peers[cfg.Name] = p
	}
	return p, err
}

// start starts machines at the same time. Without an invitation they have to be members.
func (w *world) start(invitation string, names ...string) {
	w.t.Helper()
	errs := make([]error, len(names))
	var starts sync.WaitGroup
	for i, name := range names {
		starts.Go(func() { _, errs[i] = w.try(conch.Config{Name: name, Invitation: invitation, ClientAddr: ":7420"}) })
	}
	if starts.Wait(); errors.Join(errs...) != nil {
		w.t.Fatal(errors.Join(errs...))
	}
}

// found starts a cluster of one, and returns its first invitation.
func (w *world) found(name string) string {
	w.t.Helper()
	invitation := must(w.Init(w.t.Context(), conch.Config{Name: name, ClientAddr: ":7420"}))
	w.start("", name)
	return invitation
}

// three starts a cluster with the voters a, b and c.
func (w *world) three() {
	w.t.Helper()
	w.start(w.found("a"), "b", "c")
	w.awaitVoters("a", "[a b c]")
}

func (w *world) invite(at string, i conch.Invite) string {
	return must(w.peers[at].Invite(w.t.Context(), i, by()))
}

// pass lets virtual time pass, and the peers finish what they do then.
func (*world) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (w *world) stop(names ...string) {
	for _, name := range names {
		_ = w.peers[name].Close()
	}
}

func configOf(p *conch.Peer) algo.Configuration { return env.Open(p).Member.Configuration() }

func (w *world) config(at string) algo.Configuration { return configOf(w.peers[at]) }

func (w *world) awaitVoters(at, want string) {
	w.t.Helper()
	await(w.t, at+" to be ready with the voters "+want, func() bool {
		var names []string
		for _, name := range w.config(at).Voters() {
			names = append(names, string(name))
		}
		return "["+strings.Join(names, " ")+"]" == want && w.peers[at].Ready() == nil
	})
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

// wantRefusal checks that an error blames a field, and contains some words.
func wantRefusal(t *testing.T, err error, field string, words ...string) {
	t.Helper()
	wrong, ok := errors.AsType[*conch.ConfigError](err)
	if !ok || wrong.Field != field {
		t.Fatalf("got %v, want a refusal of %s", err, field)
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("%q is missing in: %v", word, err)
		}
	}
}

// lock takes and releases a lock at a peer.
func lock(t *testing.T, p *conch.Peer) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := p.Mutex("x").DoHold(ctx, func(context.Context, *conch.Hold) error { return nil }); err != nil {
		t.Fatal(err)
	}
}
