package board

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/view"
)

// watched is a peer with a board, at which the lock x is held with token 1.
type watched struct {
	*Board
	peer     *fake
	views    atomic.Int64 // that the board has made
	stall    atomic.Int64 // how long the next one takes
	watchers sync.WaitGroup
}

func newWatched(tb testing.TB) *watched {
	w := &watched{peer: fakes("a")["a"]}
	w.peer.say(held("x", 1, 0))
	w.Board = New("a", w.peer, carrier{w.peer}, enoughAnswer, func(*view.View) {
		w.views.Add(1)
		time.Sleep(time.Duration(w.stall.Swap(0)))
	})
	tb.Cleanup(func() { w.Close(); w.watchers.Wait() })
	return w
}

// watch starts a watcher of x, and returns the token that it has last been told.
func (w *watched) watch(ctx context.Context, also func(view.View)) *atomic.Uint64 {
	token := new(atomic.Uint64)
	w.watchers.Go(func() {
		_ = w.Watch(ctx, "x", func(v view.View) error { // It ends with the test.
			token.Store(v.Lock("x").Holder.Token)
			also(v)
			return nil
		})
	})
	return token
}

func ignore(view.View) {}

func TestWatchAfterStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatched(t)
		w.stall.Store(int64(time.Minute))
		token := w.watch(t.Context(), ignore)
		synctest.Sleep(time.Minute)

		w.peer.say(held("x", 2, 0))
		synctest.Sleep(maxRest)
		if got := token.Load(); got != 2 {
			t.Errorf("the watch still shows token %d", got)
		}
	})
}

// One watcher spoils its views, one hangs, and the one that came first leaves. The others notice nothing.
func TestWatchersShareEachView(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatched(t)
		ctx, leave := context.WithCancel(t.Context())
		w.watch(ctx, ignore)
		synctest.Wait()
		resume := make(chan struct{})
		slow := w.watch(t.Context(), func(view.View) { <-resume })
		var tokens []*atomic.Uint64
		for range 100 {
			tokens = append(tokens, w.watch(t.Context(), func(v view.View) { v.Locks[0].Holder.Token = 0 }))
		}
		synctest.Sleep(time.Second)
		leave()

		for token := uint64(2); token < 5; token++ {
			w.views.Store(0)
			w.peer.say(held("x", algo.Token(token), 0))
			synctest.Sleep(time.Second)
			if n := w.views.Load(); n != 1 {
				t.Errorf("%d views were made of one change", n)
			}
			for _, got := range tokens {
				if got.Load() != token {
					t.Errorf("a watcher has token %d, want %d", got.Load(), token)
				}
			}
		}

		close(resume)
		synctest.Sleep(time.Second)
		if got := slow.Load(); got != 4 {
			t.Errorf("the slow watcher has token %d", got)
		}
	})
}

func TestFirstViewIsNotAnEarlierOne(t *testing.T) {
	for _, stall := range []time.Duration{0, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			w := newWatched(t)
			w.stall.Store(int64(stall))
			w.watch(t.Context(), ignore)
			synctest.Wait()

			w.peer.say(held("x", 2, 0))
			err := w.Watch(t.Context(), "x", func(v view.View) error {
				if got := v.Lock("x").Holder.Token; got != 2 {
					t.Errorf("with a stall of %s, the first view has token %d", stall, got)
				}
				return context.Canceled
			})
			if !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		})
	}
}

// fill gives each pointer and slice in a value one element, and each string the text.
func fill(v reflect.Value, text string) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(text)
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		fill(v.Elem(), text)
	case reflect.Slice:
		if v.IsNil() {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		}
		fill(v.Index(0), text)
	case reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() {
				fill(field, text)
			}
		}
	}
}

func TestCloneSharesNoField(t *testing.T) {
	var original, want view.View
	fill(reflect.ValueOf(&original), "original")
	fill(reflect.ValueOf(&want), "original")

	copied := cloneView(original)
	if !reflect.DeepEqual(copied, want) {
		t.Errorf("the copy differs: %+v", copied)
	}
	fill(reflect.ValueOf(&copied), "changed")
	if !reflect.DeepEqual(original, want) {
		t.Errorf("a change of the copy has changed the original: %+v", original)
	}
}

// BenchmarkWatchers measures how long it takes to tell all watchers of a lock with 20 waiters about a new
// holder. That is ns/change, because ns/op includes the pause between two views.
func BenchmarkWatchers(b *testing.B) {
	for _, watchers := range []int{1, 1000} {
		b.Run(fmt.Sprint(watchers), func(b *testing.B) {
			w := newWatched(b)
			var told sync.WaitGroup
			told.Add(watchers)
			for range watchers {
				var last uint64
				w.watch(b.Context(), func(v view.View) {
					if token := v.Locks[0].Holder.Token; token != last {
						last = token
						told.Done()
					}
				})
			}
			told.Wait()
			w.views.Store(0)

			var took []time.Duration
			for token := algo.Token(2); b.Loop(); token++ {
				state := held("x", token, 0)
				state.Waiters = waits("x", 0, make([]string, 20)...).Waiters
				time.Sleep(4 * pace)

				told.Add(watchers)
				began := time.Now()
				w.peer.say(state)
				told.Wait()
				took = append(took, time.Since(began)-pace) // Follow pauses before it reports.
			}

			slices.Sort(took)
			b.ReportMetric(float64(took[len(took)/2]), "ns/change")
			b.ReportMetric(float64(w.views.Load())/float64(len(took)), "views/op")
		})
	}
}
