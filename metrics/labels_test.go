package metrics_test

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/metrics"
)

// byLock returns the values of a counter or gauge whose only label is the lock.
func byLock(t *testing.T, m *metrics.Metrics, name string) map[string]float64 {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(m)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}

	values := make(map[string]float64)
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
		for _, s := range f.GetMetric() {
			values[s.GetLabel()[0].GetValue()] = s.GetCounter().GetValue() + s.GetGauge().GetValue()
		}
	}
	return values
}

// numbered returns that many names, which count from 0.
func numbered(format string, count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprintf(format, i))
	}
	return names
}

func observe(m *metrics.Metrics, kind conch.EventKind, names ...string) {
	for _, name := range names {
		m.Observe(conch.Event{Kind: kind, Lock: name})
	}
}

func TestFamilies(t *testing.T) {
	type (
		uses   = [][]string
		counts = map[string]float64
	)
	customers := numbered("customer/%d", 300)
	for name, tt := range map[string]struct {
		uses   uses
		labels int
		want   counts // of some labels
	}{
		"within the limit":      {uses{customers[:100]}, 100, counts{"customer/0": 1, "customer/99": 1}},
		"a later lock":          {uses{customers, {"ledger"}}, 2, counts{"customer/*": 200, "ledger": 1}},
		"a customer returns":    {uses{customers, customers[:1]}, 1, counts{"customer/*": 201}},
		"a lock of the others":  {uses{customers[:100], {"ledger"}, customers, {"ledger"}}, 3, counts{metrics.Other: 1, "ledger": 1}},
		"fixed names":           {uses{{"shop/report"}, numbered("shop/%d", 150), {"shop/report", "shop/audit"}}, 3, counts{"shop/report": 2, "shop/audit": 1}},
		"a longer prefix":       {uses{numbered("shop/job%d", 60), numbered("shop/customer/%d", 300)}, 61, counts{"shop/job0": 1, "shop/customer/*": 260}},
		"an ID in the middle":   {uses{numbered("customer:%d:cart", 300)}, 1, counts{"customer:*": 200}},
		"two families":          {uses{customers, numbered("order-%d", 300)}, 2, counts{"customer/*": 200, "order-*": 201}},
		"no separator":          {uses{numbered("c%d", 300)}, 101, counts{metrics.Other: 200}},
		"19 are no family":      {uses{numbered("c%d", 81), customers}, 101, counts{metrics.Other: 281}},
		"20 are a family":       {uses{numbered("c%d", 80), customers}, 81, counts{"customer/*": 280}},
		"a family has a label":  {uses{customers, numbered("c%d", 100)}, 101, counts{metrics.Other: 1}},
		"folded names are gone": {uses{numbered("a/b/%d", 101), numbered("c%d", 99), {"a/1"}}, 101, counts{metrics.Other: 1}},
		"a name with a star":    {uses{{"a/*"}, numbered("a/%d", 100), {"a/*"}}, 1, counts{"a/*": 3}},
	} {
		t.Run(name, func(t *testing.T) {
			m := metrics.New(metrics.Options{})
			observe(m, conch.GaveUp, slices.Concat(tt.uses...)...)

			got := byLock(t, m, "conch_lock_give_ups_total")
			for label, want := range tt.want {
				if got[label] != want {
					t.Errorf("%s has %v, want %v", label, got[label], want)
				}
			}

			// A fold leaves no series behind, in any metric.
			plain := metrics.New(metrics.Options{Locks: tt.labels})
			observe(plain, conch.GaveUp, numbered("%d", tt.labels)...)
			if len(got) != tt.labels || testutil.CollectAndCount(m) != testutil.CollectAndCount(plain) {
				t.Errorf("there are %d metrics, want those of %d labels: %v", testutil.CollectAndCount(m), tt.labels, got)
			}
		})
	}
}

// However its IDs look, a kind of lock ends up under one label, and leaves the others to later locks.
func TestIDsHaveOneFamily(t *testing.T) {
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	hash := func(n int) [32]byte { return sha256.Sum256(fmt.Append(nil, n)) }
	uuid := func(first []byte, n int) string {
		h := hash(n)
		return fmt.Sprintf("%x-%x-%x-%x-%x", first, h[4:6], h[6:8], h[8:10], h[10:16])
	}
	for kind, tt := range map[string]struct {
		name   func(n int) string
		family string
	}{
		"hashes":       {func(n int) string { return fmt.Sprintf("blob/%x", hash(n)) }, "blob/*"},
		"random UUIDs": {func(n int) string { h := hash(n); return "order/" + uuid(h[:4], n) }, "order/*"},
		"UUIDs that begin with the time": {func(n int) string {
			return "order/" + uuid(binary.BigEndian.AppendUint32(nil, uint32(27451733+n/130)), n)
		}, "order/*"},
		"UUIDs that begin with letters": {func(n int) string { return "order/" + uuid([]byte{0xab, 0xcd, 0xef, 0xaa + byte(n%6)}, n) }, "order/*"},
		"dates":                         {func(n int) string { return "report-" + start.AddDate(0, 0, n).Format(time.DateOnly) }, "report-*"},
		"times":                         {func(n int) string { return start.Add(time.Duration(n) * time.Minute).Format("log/2006/01/02/15:04") }, "log/*"},
		"tenants with numbers":          {func(n int) string { return fmt.Sprintf("tenant/t%d/invoice/%d", n/100, n) }, "tenant/*"},
		"a tenant with a name":          {func(n int) string { return fmt.Sprintf("tenant/acme/invoice/%d", n) }, "tenant/acme/invoice/*"},
		"a digit in front":              {func(n int) string { return fmt.Sprintf("s3/bucket/%d", n) }, "s3/bucket/*"},
	} {
		t.Run(kind, func(t *testing.T) {
			const count = 10_000
			m := metrics.New(metrics.Options{})
			for n := range count {
				observe(m, conch.GaveUp, tt.name(n))
			}
			observe(m, conch.GaveUp, "ledger")

			want := map[string]float64{tt.family: count - metrics.DefaultLocks, "ledger": 1}
			if got := byLock(t, m, "conch_lock_give_ups_total"); !maps.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

// No fold takes a loss away, whenever it comes.
func TestFoldKeepsLosses(t *testing.T) {
	m, customers := metrics.New(metrics.Options{}), numbered("customer/%d", 300)
	observe(m, conch.LostHold, "customer/0", "customer/0")

	var all sync.WaitGroup
	all.Go(func() { observe(m, conch.Entered, customers...) })
	all.Go(func() { observe(m, conch.LostHold, customers[1:51]...) })
	all.Wait()
	observe(m, conch.LostHold, "customer/299")

	losses, sum := byLock(t, m, "conch_lock_losses_total"), 0.0
	for _, count := range losses {
		sum += count
	}
	if sum != 53 || losses["customer/0"] != 2 || losses["customer/*"] == 0 {
		t.Errorf("the losses are %v, want 53 in all", losses)
	}
}

// The peer waits while an event is counted.
func TestEventsDoNotAllocate(t *testing.T) {
	m := metrics.New(metrics.Options{})
	observe(m, conch.Entered, slices.Concat(numbered("customer/%d", 300), numbered("c%d", 300))...)
	for _, name := range []string{"c0", "customer/7", "without/a/family/7"} {
		if n := testing.AllocsPerRun(10, func() { observe(m, conch.Exited, name) }); n > 0 {
			t.Errorf("an event of %s allocates %v times", name, n)
		}
	}
}
