package main

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// The steps of docs/without-init.md move a cluster with a list of peers to conch init. Its notes are
// kept, a job stays done, and tokens keep growing.
func TestMoveToInit(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	page, err := os.ReadFile("../../docs/without-init.md")
	if err != nil {
		t.Fatal(err)
	}
	// step returns a block of the page for a user who has no service, and whose files are at home.
	step := func(m *machine, name string) string {
		found := regexp.MustCompile("(?s)<!-- move: " + name + " -->\n *```\n(.*?)```").FindSubmatch(page)
		if found == nil {
			t.Fatalf("the page has no block %s", name)
		}
		return strings.NewReplacer("systemctl stop conch", "", "/var/lib/conch", m.stateDir(), "/etc/conch", m.name, "/usr/share/conch", ".").Replace(string(found[1]))
	}
	token := func(m *machine) int {
		n, err := strconv.Atoi(strings.TrimSpace(m.run(0, "conch lock deploy -c 'echo $CONCH_TOKEN'")))
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	const job = "conch lock invoices --once 2026-12 --code-done 9 -- true"

	n := newNetwork(t, 3)
	web1, web2 := n.web(1), n.web(2)
	var old []*child.Process
	for _, m := range n.machines {
		m.run(0, "touch conch.toml; mkdir "+m.name+`; printf '[peers]\nweb1 = "10.0.0.1:7400"\nweb2 = "10.0.0.2:7400"\nweb3 = "10.0.0.3:7400"\n' >`+m.name+"/conch.toml")
		old = append(old, m.peer("peer --plain-text --log-level warn --name "+m.name+" --config "+m.name+"/conch.toml --dir "+m.stateDir()))
	}
	web1.run(0, job+"; conch note set import 4711")
	before := token(web2)

	web1.run(0, step(web1, "backup"))
	for i, m := range n.machines {
		stop(t, old[i])
		m.run(0, step(m, "retire"))
	}
	n.cluster("")
	web1.run(0, step(web1, "restore"))

	web2.run(9, job)
	web2.says(0, "conch note get import", "4711")
	if after := token(web2); after <= before {
		t.Errorf("token %d follows %d", after, before)
	}
}
