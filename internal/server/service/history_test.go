package service_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/cmdjob"
	"github.com/conchlock/conch/view"
)

func TestHistoryObeysTheRightToSee(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t).start("a")
		wide := p.client(client.Config{Credential: p.invite("billing")})
		for _, lock := range []string{"shop/a", "payroll"} {
			hold := sure(wide.Mutex(lock).Lock(t.Context(), conch.AsLeader()))(t)
			cmdjob.Explain(hold, "two\nlines"+strings.Repeat("ä", 500), false)
			if err := hold.Unlock(); err != nil {
				t.Fatal(err)
			}
		}
		sure(wide.Mutex("payroll").Lock(t.Context()))(t)

		narrow := p.client(client.Config{Credential: p.inviteLimited(limit{"see", "shop/*"})})
		past := sure(narrow.Holds(t.Context(), view.HoldsQuery{}))(t)
		if text := fmt.Sprint(past); len(past.Holds) != 1 || strings.Contains(text, "payroll") || !strings.Contains(text, "only some locks") {
			t.Fatalf("the history of all locks: %s", text)
		}
		if reason := past.Holds[0].Reason; !strings.HasPrefix(reason, "two lines") || len(reason) > 200 {
			t.Errorf("the reason is stored as %q", reason)
		}
		if _, err := narrow.Holds(t.Context(), view.HoldsQuery{Lock: "payroll"}); !errors.Is(err, client.ErrDenied) {
			t.Errorf("the history of another lock: %v", err)
		}
		if _, err := narrow.Holds(t.Context(), view.HoldsQuery{Since: time.Now(), Until: time.Now().Add(-time.Hour)}); err == nil {
			t.Error("a time that ends before it begins is accepted")
		}
	})
}
