package backoff

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestNext(t *testing.T) {
	b := Backoff{Min: 2, Max: 10}
	got := []time.Duration{b.Next(), b.Next(), b.Next(), b.Next(), b.Next()}
	b.Max = 30
	got = append(got, b.Next(), b.Next())
	b.Reset()
	got = append(got, b.Next())
	if want := []time.Duration{2, 4, 8, 10, 10, 20, 30, 2}; !slices.Equal(got, want) {
		t.Errorf("the pauses are %v, want %v", got, want)
	}
}

func TestWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		b, began, pauses := Backoff{Min: time.Second, Max: time.Minute}, time.Now(), 0
		for b.Wait(ctx) {
			pauses++
		}
		if took := time.Since(began); pauses != 3 || took != 10*time.Second {
			t.Errorf("%d whole pauses in %v, want 3 in 10s", pauses, took)
		}
	})
}
