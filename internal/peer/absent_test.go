package peer_test

import (
	"context"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/records"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/metrics"
)

func TestDeadSpareIsMarkedAndStaysInTheMetrics(t *testing.T) {
	invited(t, quick(), "bcd", func(f *fleet) {
		m, registry := metrics.New(metrics.Options{}), prometheus.NewRegistry()
		registry.MustRegister(m)
		f.join("a", func(cfg *conch.Config) { cfg.Observer = m })
		f.crash("c")
		f.crash("d")
		for _, dead := range []bool{false, true} {
			pass(replaceAfter * 2 / 3)
			if s := must(f.peers["a"].Look(f.t.Context(), "")).Silent; len(s) != 2 || s[0].Dead || s[1].Dead != dead {
				f.t.Errorf("the silent peers are %+v; want d to be dead: %v", s, dead)
			}
		}
		down := ""
		for _, family := range must(registry.Gather()) {
			for _, series := range family.GetMetric() {
				if family.GetName() == "conch_peer_up" && series.GetGauge().GetValue() == 0 {
					down += series.GetLabel()[0].GetValue()
				}
			}
		}
		if down != "cd" {
			f.t.Errorf("conch_peer_up is 0 for %q", down)
		}
	})
}

// slowStore is the store of a voter that answers late.
type slowStore struct {
	records.Store
	delay time.Duration
}

func (s slowStore) List(ctx context.Context, q algo.Query) (algo.Page, error) {
	select {
	case <-time.After(s.delay):
		return s.Store.List(ctx, q)
	case <-ctx.Done():
		return algo.Page{}, ctx.Err()
	}
}

func TestJobsWaitOnlyForVotersThatAreNeeded(t *testing.T) {
	invited(t, quick(), "bc", func(f *fleet) {
		cluster := env.Open(f.peers["a"]).Records
		remote := cluster.Remote
		for _, needed := range []time.Duration{0, 2 * time.Second} {
			delays := map[algo.PeerName]time.Duration{"b": needed, "c": time.Hour}
			cluster.Remote = func(name algo.PeerName) records.Store { return slowStore{remote(name), delays[name]} }
			began := time.Now()
			list := must(f.peers["a"].Jobs(f.t.Context(), ""))
			if took := time.Since(began); list.Stale || len(list.Silent) > 0 || took < needed || took > needed+time.Second/4 {
				f.t.Errorf("with a majority after %s, the list takes %s: %+v", needed, took, list)
			}
		}
	})
}

// A spare has no memos of its own, so the voter that answers has to show that the list is short.
func TestSpareWaitsOnceForHungVoters(t *testing.T) {
	invited(t, quick(), "bcd", func(f *fleet) {
		work := func(context.Context, conch.Token) error { return nil }
		if err := f.peers["a"].Mutex("backup").Do(f.t.Context(), work, conch.Once("k")); err != nil {
			f.t.Fatal(err)
		}
		pass(time.Second) // Do waits only for a majority, which need not include a.

		cluster := env.Open(f.peers["d"]).Records
		remote := cluster.Remote
		cluster.Remote = func(name algo.PeerName) records.Store {
			if name == "a" {
				return remote(name)
			}
			return slowStore{remote(name), time.Hour}
		}

		began := time.Now()
		list := must(f.peers["d"].Jobs(f.t.Context(), "backup"))
		if took := time.Since(began); !list.Stale || len(list.Jobs) != 1 || took > 4*time.Second {
			f.t.Errorf("the list takes %s: %+v", took, list)
		}
	})
}

// Smaller pages cannot help voters that do not even send a short list, so they get no second try.
func TestShortListWaitsOnceForHungVoters(t *testing.T) {
	invited(t, quick(), "bc", func(f *fleet) {
		cluster := env.Open(f.peers["a"]).Records
		remote := cluster.Remote
		cluster.Remote = func(name algo.PeerName) records.Store { return slowStore{remote(name), time.Hour} }

		began := time.Now()
		list := must(f.peers["a"].Jobs(f.t.Context(), ""))
		if took := time.Since(began); !list.Stale || len(list.Silent) != 2 || took > 4*time.Second {
			f.t.Errorf("the list takes %s: %+v", took, list)
		}
	})
}
