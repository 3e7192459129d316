package service

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/sys/env"
)

// withoutRules is obey for a server that has no rules.
func withoutRules(t *testing.T, s *Server) *ruled {
	r := obey(t, s, rule("anyone", "*", "see"))
	r.rules.Store(nil)
	return r
}

func TestOtherUsersAreNoOperators(t *testing.T) {
	const change = `{"ttl": "9s", "dryRun": true, "author": {"by": "me"}}`
	calls := []struct{ call, body, right, allowed string }{
		{"Views/End", `{"lock": "x", "by": "me", "reason": "test"}`, "end", "NOT_HELD"},
		{"Voters/Change", string([]byte{0, 0, 0, 0, byte(len(change))}) + change, "voters", "the voters are fixed"},
	}
	user := rules.User(uint32(os.Geteuid())+4711, nil)

	synctest.Test(t, func(t *testing.T) {
		r := withoutRules(t, New(env.Open(join(t))))
		defer r.end()
		for _, c := range calls {
			r.rules.Store(nil)
			got, kept := r.as(user, c.call, c.body).Body.String(), r.refusals()
			if !strings.Contains(got, "permission_denied") || !strings.Contains(got, "use sudo") || !strings.Contains(got, "--addr") {
				t.Errorf("%s by another user: %s", c.call, got)
			}
			if len(kept) != 1 || kept[0].Who != user.String() || kept[0].What != c.right {
				t.Errorf("%s: the refusals are %+v", c.call, kept)
			}

			// These callers have no user, and could not use sudo.
			for _, who := range []rules.Identity{nameless, report} {
				if got := r.as(who, c.call, c.body).Body.String(); !strings.Contains(got, c.allowed) {
					t.Errorf("%s by %q: %s", c.call, who, got)
				}
			}

			r.change(rule("anyone", "*", c.right))
			if got := r.as(user, c.call, c.body).Body.String(); !strings.Contains(got, c.allowed) {
				t.Errorf("%s with a rule: %s", c.call, got)
			}
		}

		r.rules.Store(nil)
		if got := r.as(user, "Views/Ask", `{"lock": "x", "by": "me"}`).Body.String(); !strings.Contains(got, "NOT_HELD") {
			t.Errorf("another user may not ask a holder: %s", got)
		}
	})
}
