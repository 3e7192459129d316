package resolve

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// after returns a lookup that takes some time. It fails with err if there is one.
func after(d time.Duration, ip string, err error) Lookup {
	return func(ctx context.Context, _ string) ([]string, error) {
		select {
		case <-time.After(d):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if err != nil {
			return nil, err
		}
		return []string{ip}, nil
	}
}

// atFirst returns a lookup that behaves like one lookup when it is first called, and then like another.
func atFirst(first, then Lookup) Lookup {
	var called atomic.Bool
	return func(ctx context.Context, host string) ([]string, error) {
		if called.Swap(true) {
			return then(ctx, host)
		}
		return first(ctx, host)
	}
}

func resolverOf(system Lookup, direct []Lookup) *Resolver {
	return newResolver(system, func() []Lookup { return direct })
}

func TestHedge(t *testing.T) {
	unknown := &net.DNSError{IsNotFound: true}
	silent := after(time.Hour, "", nil)
	for _, tt := range []struct {
		name   string
		system Lookup
		direct []Lookup
		ips    []string
		err    error
		took   time.Duration
	}{
		{"the system is quick", after(time.Millisecond, "system", nil), []Lookup{after(0, "direct", nil)}, []string{"system"}, nil, time.Millisecond},
		{"the first server is silent", silent, []Lookup{silent, after(0, "direct", nil)}, []string{"direct"}, nil, patience},
		{"the first server is slow", after(patience/2, "system", nil), []Lookup{after(patience/2, "first", nil), after(0, "second", nil)}, []string{"system"}, nil, patience / 2},
		{"the second server is slower than the third", silent, []Lookup{silent, after(patience/2, "second", nil), after(0, "third", nil)}, []string{"second"}, nil, patience},
		{"only a later server knows the name", after(2*patience, "", unknown), []Lookup{after(0, "", unknown), after(0, "second", nil)}, nil, unknown, 2 * patience},
		{"a server needs several rounds", silent, []Lookup{after(3*askAgain, "direct", nil)}, []string{"direct"}, nil, headStart + 3*askAgain},
		{"only the system knows the name", after(time.Second, "system", nil), []Lookup{after(0, "", unknown)}, []string{"system"}, nil, time.Second},
		{"the name is unknown", after(time.Second, "", unknown), []Lookup{silent}, nil, unknown, time.Second},
		{"the name appears later", silent, []Lookup{atFirst(after(0, "", unknown), after(0, "direct", nil))}, []string{"direct"}, nil, headStart + askAgain},
		{"a packet is lost", silent, []Lookup{atFirst(silent, after(0, "direct", nil))}, []string{"direct"}, nil, headStart + askAgain},
		{"all are silent", silent, []Lookup{silent}, nil, context.DeadlineExceeded, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			began := time.Now()
			ips, err := resolverOf(tt.system, tt.direct).Host(ctx, "b")
			if took := time.Since(began); !slices.Equal(ips, tt.ips) || !errors.Is(err, tt.err) || took != tt.took {
				t.Errorf("%s: got %v, %v after %s, want %v, %v after %s", tt.name, ips, err, took, tt.ips, tt.err, tt.took)
			}
			<-time.After(time.Hour) // The system's lookup ends.
		})
	}
}

// The first server is so slow that it is taken for silent, until its answer arrives.
func TestSystemOverrulesLaterServer(t *testing.T) {
	for system, want := range map[string][]time.Duration{"first": {patience, 3 * patience, 3 * patience}, "second": {patience, patience, patience}} {
		synctest.Test(t, func(t *testing.T) {
			r := resolverOf(after(3*patience, system, nil), []Lookup{after(time.Hour, "", nil), after(0, "second", nil)})
			for i, limit := range want {
				began := time.Now()
				ips, err := r.Host(t.Context(), "b")
				if took := time.Since(began); err != nil || took != limit || i > 0 && ips[0] != system {
					t.Errorf("the system says %s, and lookup %d gets %v, %v after %s", system, i, ips, err, took)
				}
				<-time.After(time.Minute)
			}
		})
	}
}

func TestLookupsDoNotPileUp(t *testing.T) {
	for name, second := range map[string]Lookup{"silent": after(time.Hour, "", nil), "answers": after(0, "second", nil)} {
		synctest.Test(t, func(t *testing.T) {
			var system, direct atomic.Int32
			counted := func(open *atomic.Int32, most int32) Lookup {
				return func(ctx context.Context, host string) ([]string, error) {
					defer open.Add(-1)
					if n := open.Add(1); n > most {
						t.Errorf("the second server %s, and %d lookups are open", name, n)
					}
					return after(40*time.Second, "", &net.DNSError{IsTimeout: true})(ctx, host)
				}
			}
			r := resolverOf(counted(&system, 1), []Lookup{counted(&direct, 2), second})
			for range 20 {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				_, _ = r.Host(ctx, "b")
				cancel()
				if synctest.Wait(); direct.Load() > 0 {
					t.Errorf("the second server %s, and queries outlast their caller", name)
				}
			}
			<-time.After(time.Minute)
		})
	}
}

func TestCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lookup Lookup
		cache := NewCache(func(ctx context.Context, host string) ([]string, error) { return lookup(ctx, host) })
		defer cache.Close()
		unknown := &net.DNSError{IsNotFound: true}
		for _, step := range []struct {
			name   string
			lookup Lookup
			ips    []string
			err    error
		}{
			{"the lookup takes longer than the attempt", after(2*time.Second, "first", nil), nil, context.DeadlineExceeded},
			{"the next attempt has its result", after(2*time.Second, "second", nil), []string{"first"}, nil},
			{"the name servers fail", after(0, "", &net.DNSError{IsTemporary: true}), []string{"second"}, nil},
			{"a quick answer comes first", after(time.Millisecond, "third", nil), []string{"third"}, nil},
			{"the name is gone", after(0, "", unknown), nil, unknown},
		} {
			lookup = step.lookup
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			ips, err := cache.Host(ctx, "b")
			cancel()
			if !slices.Equal(ips, step.ips) || !errors.Is(err, step.err) {
				t.Errorf("%s: got %v, %v, want %v, %v", step.name, ips, err, step.ips, step.err)
			}
			time.Sleep(time.Minute)
			synctest.Wait()
		}
	})
}
