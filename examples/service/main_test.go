package main

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/conchtest"
)

// One of two instances collects. When it ends, the other goes on.
func TestService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 2)
		start := func(name string) *service {
			s := &service{peer: cluster.Peer(name)}
			go s.collect(t.Context(), time.Millisecond)
			return s
		}
		says := func(s *service, want string) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for {
				answer := httptest.NewRecorder()
				s.ServeHTTP(answer, httptest.NewRequestWithContext(ctx, "GET", "/", nil))
				if strings.HasPrefix(answer.Body.String(), want) {
					return
				}
				if ctx.Err() != nil {
					t.Fatalf("it says %q, and not %q", answer.Body, want)
				}
			}
		}
		a := start("a")
		b := start("b")
		for range time.Tick(time.Millisecond) {
			if a.collected.Load()+b.collected.Load() >= 5 {
				break
			}
		}
		first, second := a, b
		if b.collected.Load() > 0 {
			first, second = b, a
		}
		if n := second.collected.Load(); n > 0 {
			t.Errorf("the second has collected %d times beside the first", n)
		}
		says(second, first.peer.Name()+" collects")
	})
}
