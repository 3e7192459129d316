package alerts

import (
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
)

func TestSenders(t *testing.T) {
	_, addr := conchtest.Alone(t)
	check := func(sender, want string, env ...string) {
		t.Helper()
		env = append([]string{"CONCH_ADDR=" + addr, "SHELL=/bin/sh", "LANG=", "LC_ALL=", "LC_CTYPE="}, env...)
		p := child.Start(t, child.Self("alerts", "--for", "0s", "-c", sender), env...)
		p.Exits(exit.OK)
		wantText(t, sender, p.Printed(), want)
	}
	const warning = ".*may not be able to send a message: "
	check("missing-mail -s Conch", warning+"missing-mail was not found")
	check("./send.go", warning+".*permission denied")
	check(`cat "Conch`, warning+".+")
	for _, sender := range []string{"LANG=C cat", "cd / && cat | cat", "/bin/sh -c cat", "f() { cat; }; f", "if true; then cat; fi"} {
		check(sender, "")
	}

	conchtest.StartLock(t, addr, "größe", "--once", "1", "--", "false").Exits(1)
	check(`[ "$LC_CTYPE" = C.UTF-8 ] && cat`, "NEW: größe failed.*"+seen+"*")
	check(`read -r line; case $line in *ö*) exit 1;; esac; echo "$LC_CTYPE$line"`, `NEW: gr\?\?e failed.*`, "LANG=C")
}
