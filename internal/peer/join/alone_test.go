package join_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/statedir"
)

const oldAddr, newAddr = "10.0.0.1:7400", "10.0.0.2:7400"

// wantWaiting checks that a start has waited to the end, and has warned of copies before it named a way on.
func wantWaiting(t *testing.T, err error, way string) {
	t.Helper()
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("got %v, want a start that waits", err)
	}
	if _, rest, _ := strings.Cut(err.Error(), "a copy or a snapshot, do not confirm"); !strings.Contains(rest, way) {
		t.Errorf("got %v, want a warning and then %q", err, way)
	}
}

func TestOnlyVoterNeedsAnOperator(t *testing.T) {
	for name, spares := range map[string][]string{"alone": nil, "with a spare": {"b"}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				invitation := w.found("a")
				for _, name := range spares {
					must(w.try(conch.Config{Name: name, NoVote: true, Invitation: invitation}))
				}
				w.stop("a")
				w.MoveTo("a", newAddr)
				wantWaiting(t, w.tryOn("a", conch.Config{Name: "a"}), "conch peer --advertise "+newAddr)
				must(w.try(conch.Config{Name: "a", Advertise: newAddr}))
				if addrs := must(invite.Parse(w.invite("a", conch.Invite{}))).Addrs; addrs[0] != newAddr || !strings.Contains(w.log.String(), "only voter has a new address") {
					t.Errorf("the invitation has %v, or nothing was logged", addrs)
				}
				for name, p := range w.peers {
					await(t, name+" to know the address", func() bool { return w.entry(name, "a").Addr == newAddr })
					lock(t, p)
				}
				w.stop("a")
				w.start("", "a")
			})
		})
	}
}

func TestInheritedSettingsConfirmNothing(t *testing.T) {
	for name, cfg := range map[string]conch.Config{
		"an interface":                   {Advertise: newAddr, AdvertiseDetected: true},
		"a DNS name":                     {Advertise: "a.example"},
		"a wildcard":                     {Listen: ":7400"},
		"the old address":                {Advertise: oldAddr},
		"the old address and a wildcard": {Advertise: oldAddr, Listen: ":7400"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				cfg.Name = "a"
				w.MoveTo("a", oldAddr)
				must(w.Init(t.Context(), conch.Config{Name: "a", Advertise: oldAddr, Listen: cfg.Listen}))
				w.Copy("a", "copy")
				w.MoveTo("copy", newAddr)
				wantWaiting(t, w.tryOn("copy", cfg), newAddr)

				w.MoveTo("a", newAddr) // The original's own address is only late.
				time.AfterFunc(50*time.Second, func() { w.MoveTo("a", oldAddr) })
				lock(t, must(w.try(cfg)))
				if w.pass(time.Minute); w.entry("a", "a").Addr != oldAddr {
					t.Errorf("a has moved to %s", w.entry("a", "a").Addr)
				}
			})
		})
	}
}

// Behind NAT, neither the original nor its copy has the recorded address.
func TestOnlyVoterAsksItsAddress(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		must(w.Init(t.Context(), conch.Config{Name: "a", Advertise: oldAddr, Listen: ":7400"}))
		w.start("", "a")
		lock(t, w.peers["a"])
		w.Copy("a", "copy")
		w.Alias(oldAddr, "a")
		w.MoveTo("copy", newAddr)
		for _, advertise := range []string{"", oldAddr, newAddr} {
			wantRefusal(t, w.tryOn("copy", conch.Config{Name: "a", Advertise: advertise}), "Name", "this machine is a copy")
		}
	})
}

func TestRecoveredCopyRunsBesideItsOriginal(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cfg, staging := conch.Config{Name: "a", Dir: t.TempDir()}, conch.Config{Name: "a", Dir: t.TempDir(), Advertise: newAddr}
		must(w.Init(t.Context(), cfg))
		must(0, os.CopyFS(staging.Dir, os.DirFS(cfg.Dir)))
		must(w.try(cfg))
		w.MoveTo("copy", newAddr)
		wantRefusal(t, w.tryOn("copy", staging), "Name", "this machine is a copy")
		must(0, state.Recover(staging.Dir, must(state.PlanRecovery([]string{staging.Dir}, 0, time.Now())).Recovery))
		wantWaiting(t, w.tryOn("copy", conch.Config{Name: "a", Dir: staging.Dir}), "just run conch voters recover")
		if err := w.tryOn("copy", staging); err != nil {
			t.Error(err)
		}
	})
}

func TestWaitingPeerFollowsItsDirectory(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cfg, ended := conch.Config{Name: "a", Dir: t.TempDir()}, make(chan error, 1)
		must(w.Init(t.Context(), cfg))
		wait := func(addr string) {
			w.MoveTo("a", addr)
			go func() { ended <- w.tryOn("a", cfg) }()
			w.pass(30 * time.Second)
			if advice := must(statedir.Inspect(cfg.Dir)).Advice(); !strings.Contains(advice, "conch peer --advertise "+addr+" --dir ") {
				t.Errorf("the advice is: %s", advice)
			}
		}
		wait(newAddr)
		must(w.try(conch.Config{Name: "a", Dir: cfg.Dir, Advertise: newAddr}))
		wantRefusal(t, <-ended, "Dir", "meanwhile")
		w.stop("a")
		if advice := must(statedir.Inspect(cfg.Dir)).Advice(); !strings.Contains(advice, "not running") {
			t.Errorf("the advice is: %s", advice)
		}

		wait(oldAddr)
		must(0, join.Abandon(cfg.Dir, "a"))
		if err := <-ended; !errors.Is(err, conch.ErrRemoved) {
			t.Errorf("got %v, want ErrRemoved", err)
		}
	})
}

// A template, such as --advertise $(hostname), gives each copy its own value.
func TestTemplatesConfirmNothing(t *testing.T) {
	for name, c := range map[string]struct{ original, twin conch.Config }{
		"a host name": {conch.Config{Advertise: "a.example", Listen: ":7400"}, conch.Config{Advertise: "copy.example", Listen: ":7400"}},
		"listen":      {conch.Config{Advertise: oldAddr, Listen: oldAddr}, conch.Config{Listen: newAddr}},

		"listen and a host name":     {conch.Config{Advertise: oldAddr, Listen: oldAddr}, conch.Config{Advertise: "copy.example", Listen: newAddr}},
		"listen and the old address": {conch.Config{Advertise: oldAddr, Listen: oldAddr}, conch.Config{Advertise: oldAddr, Listen: newAddr}},
		"listen and a wildcard":      {conch.Config{Advertise: oldAddr, Listen: oldAddr}, conch.Config{Advertise: "0.0.0.0:7400", Listen: newAddr}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				c.original.Name, c.twin.Name = "a", "a"
				w.MoveTo("a", oldAddr)
				must(w.Init(t.Context(), c.original))
				must(0, w.tryOn("a", c.original))
				w.Copy("a", "copy")
				w.MoveTo("copy", newAddr)
				wantWaiting(t, w.tryOn("copy", c.twin), "confirm the new address")
				c.twin.Advertise = newAddr
				must(0, w.tryOn("copy", c.twin))
			})
		})
	}
}

func TestDetectedAddressBehindNAT(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cfg := conch.Config{Name: "a", Advertise: oldAddr, AdvertiseDetected: true, Listen: ":7400"}
		must(w.Init(t.Context(), cfg))
		if err := w.tryOn("a", cfg); err != nil {
			t.Errorf("with an unchanged address: %v", err)
		}
		cfg.Advertise = newAddr
		wantWaiting(t, w.tryOn("a", cfg), newAddr)
	})
}

// The snapshot is from before a move, and gets the settings that have confirmed that move.
func TestOnlyVoterAsksItsNewAddress(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cfg := conch.Config{Name: "a", Advertise: oldAddr, Listen: ":7400"}
		w.MoveTo("a", oldAddr)
		must(w.Init(t.Context(), cfg))
		w.Copy("a", "copy")
		w.MoveTo("a", newAddr)
		cfg.Advertise = newAddr
		lock(t, must(w.try(cfg)))
		wantRefusal(t, w.tryOn("copy", cfg), "Name", "runs at "+newAddr)
	})
}
