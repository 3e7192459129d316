package alerts

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// For a client with limited rights, the list of all locks is always incomplete.
func TestExpectWithLimitedRights(t *testing.T) {
	longtest.Skip(t)
	rules := filepath.Join(t.TempDir(), "rules.toml")
	if err := os.WriteFile(rules, []byte("[[rule]]\nwho = 'anyone'\nlocks = ['shop/*', 'alerts-*']\nmay = 'take'\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, addr := conchtest.Alone(t, "--rules", rules)
	alerts := func(name, want string) {
		t.Helper()
		p := conchtest.Start(t, addr, "alerts", "--for", "0s", "--expect", name, "-c", "cat")
		p.Exits(exit.OK)
		wantText(t, name, p.Printed(), want+seen+"*")
	}
	alerts("shop/app", "NEW: shop/app .* nobody leads it.*")
	conchtest.Start(t, addr, "lead", "shop/app", "-c", "echo started; exec sleep 1000").Expect("started")
	alerts("shop/app", "OVER: shop/app has a leader")
	alerts("bank/app", "NEW: bank/app is expected, but cannot be watched: .* see lock .*")
}
