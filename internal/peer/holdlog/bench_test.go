package holdlog

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

// openFull returns a log whose four files are almost full of the entries that a function makes.
func openFull(b *testing.B, entry func(i int, at time.Time) Entry) *Log {
	b.Helper()
	dir, owner := Dir(b.TempDir()), Owner{Peer: "a"}
	at, i := time.Now().Add(-30*24*time.Hour).UTC(), 0
	for n, name := range allFiles() {
		text := encode([]Entry{{At: at, Event: begun, Run: entry(i, at).Run, Format: format, Owner: &owner, Follows: n%2 == 1}}, false)
		for ; len(text) < maxFile-1000; i++ {
			at = at.Add(time.Second)
			text = append(text, encode([]Entry{entry(i, at)}, false)...)
		}
		if err := dir.Append(name, text); err != nil {
			b.Fatal(err)
		}
	}

	log := Open(Config{Files: dir, Now: time.Now, Clock: steadyClock(), Owner: owner, Run: 1 << 20})
	b.Cleanup(func() { log.Close(true) })
	return log
}

func BenchmarkFullFiles(b *testing.B) {
	holds := openFull(b, func(i int, at time.Time) Entry {
		const label = "root@web1 (process 1234, report)"
		return Entry{At: at, Since: at, Event: Released, Run: 1, Lock: fmt.Sprint("job", i%100), Token: uint64(i + 1), Kind: "lock", Label: label}
	})
	crashes := openFull(b, func(i int, at time.Time) Entry { return Entry{At: at, Event: started, Run: uint64(i + 1)} })

	for _, c := range []struct {
		name      string
		log       *Log
		query     view.HoldsQuery
		questions int
	}{
		{"one lock", holds, view.HoldsQuery{Lock: "job7"}, 1},
		{"all locks", holds, view.HoldsQuery{}, 1},
		{"100 questions at once", holds, view.HoldsQuery{Lock: "job7"}, 100},
		{"after a crash loop", crashes, view.HoldsQuery{}, 1},
	} {
		b.Run(c.name, func(b *testing.B) {
			cluster := Cluster{
				Self: "a", Log: c.log, Peers: func() []Peer { return nil },
				Look: func(context.Context, string) (view.View, error) { return view.View{Peer: "a", At: time.Now()}, nil },
			}
			var unanswered atomic.Int64
			ask := func() {
				past, err := cluster.Holds(b.Context(), c.query, func(string) bool { return true })
				if err != nil || (len(past.Gaps) > 0 && past.Gaps[0].Reason == errHangs.Error()) {
					unanswered.Add(1)
				}
			}

			for b.Loop() {
				var all sync.WaitGroup
				for range c.questions {
					all.Go(ask)
				}
				all.Wait()
			}
			b.ReportMetric(float64(unanswered.Load())/float64(b.N), "unanswered/op")
		})
	}
}
