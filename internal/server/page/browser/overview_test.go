package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/conchlock/conch/internal/text/release"
)

// operated is a cluster of three voters, of which c can be ended. The page is that of a.
type operated struct {
	*tab
	dir   string
	addrs map[string]string
	a     *exec.Cmd // nil if its admin address has the page
	b, c  *exec.Cmd
}

func operate(t *testing.T) *operated {
	t.Helper()
	return operateWith(t, "")
}

// operateWith adds a suffix to the names of the peers.
func operateWith(t *testing.T, suffix string) *operated {
	t.Helper()
	o := &operated{dir: t.TempDir(), addrs: map[string]string{}}
	var peers []string
	for _, name := range []string{"a", "b", "c"} {
		o.addrs[name] = freeAddr(t)
		peers = append(peers, "--peer", name+suffix+"="+o.addrs[name])
	}
	peer := func(name string) []string {
		return append([]string{"peer", "--name", name + suffix, "--dir", filepath.Join(o.dir, name+".d"), "--socket", filepath.Join(o.dir, name),
			"--admin", "127.0.0.1:0", "--log-level", "off"}, peers...)
	}
	address := serve(t, peer("a")...)
	o.tab = &tab{T: t}
	o.b, o.c = o.background(peer("b")...), o.background(peer("c")...)
	o.tab = open(t, address+"/ui/", chromedp.EmulateViewport(1280, 900), like("light"))
	o.says("#health", "Locks can be acquired at a"+suffix+": 3 voters, not encrypted, survives 1 failure.")
	return o
}

// background runs conch until the test ends.
func (o *operated) background(args ...string) *exec.Cmd {
	o.Helper()
	cmd := exec.CommandContext(o.Context(), conch, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	if err := cmd.Start(); err != nil {
		o.Fatal(err)
	}
	o.Cleanup(func() { _ = cmd.Wait() }) // It was interrupted.
	return cmd
}

// hold has a verb of conch wait for a lock at a peer, and keep it.
func (o *operated) hold(peer, verb, lock, label string, flags ...string) *exec.Cmd {
	o.Helper()
	args := append([]string{verb, lock, "--addr", "unix:" + filepath.Join(o.dir, peer), "--label", label}, flags...)
	return o.background(append(args, "--", "sleep", "1000")...)
}

// job runs a job at peer b, which ends with an exit code.
func (o *operated) job(lock, every string, code int) {
	o.Helper()
	cmd := exec.CommandContext(o.Context(), conch, "lock", lock, "--addr", "unix:"+filepath.Join(o.dir, "b"), "--label", "cron at b", "--every", every, "--", "sh", "-c", fmt.Sprint("exit ", code))
	if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code {
		o.Fatalf("%v: %s", err, out)
	}
}

// thisMachine returns the machine of all holders and waiters.
func thisMachine(t *testing.T) string {
	t.Helper()
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	return host
}

// says waits until an element has a text.
func (p *tab) says(selector, text string) {
	p.Helper()
	p.wait(fmt.Sprintf("document.querySelector(%q)?.innerText.includes(%q)", selector, text))
}

// lists waits until a table has the rows of these locks, in this order.
func (o *operated) lists(table string, locks ...string) {
	o.Helper()
	o.wait(fmt.Sprintf(`[...document.querySelectorAll("#%s tbody th")].map(th => th.textContent).join(" ") == %q`, table, strings.Join(locks, " ")))
}

// narrow demands that nothing sticks out on a phone.
func (o *operated) narrow(picture string) {
	o.Helper()
	o.do(chromedp.EmulateViewport(390, 844), like("dark"))
	o.wait(`document.documentElement.scrollWidth <= 390`)
	o.picture(picture)
}

// The page shows health, jobs, leaders and all holders of a lock.
func TestOverview(t *testing.T) {
	t.Parallel()
	o := operate(t)
	o.job("backup", "day", 0)
	o.job("invoices", "month", 3)
	o.job("sweep", "1s", 0)
	o.hold("a", "lead", "scheduler", "scheduler at a")
	o.says("#leaders", "scheduler at a")
	o.hold("b", "lead", "scheduler", "scheduler at b")
	o.hold("a", "lock", "migration", "<b id=markup>"+strings.Repeat("long", 30))
	first := o.hold("a", "lock", "pool", "the first", "--slots", "2")
	o.hold("b", "lock", "pool", "the second", "--slots", "2")
	o.says("#locks", "the first")
	o.says("#locks", "the second")
	o.says("#locks", "1 of 2 slots")

	// A click misses if its button moves meanwhile, so all that stands above it must have appeared.
	o.says("#health h2", "1 job has failed and 1 is overdue.")
	o.says("#leaders", "1 candidate\non "+thisMachine(t))
	o.lists("locks", "migration", "pool")
	o.click(`#locks [data-lock=pool]`)
	o.says("#why", ", and by 1 other holder.")
	o.hold("c", "lock", "pool", "the third", "--slots", "2")
	o.says("#locks", "1 waiter")
	o.says("#lock ol", "the third on "+thisMachine(t)+" through peer c")
	o.says("#locks", "the first on "+thisMachine(t))
	o.says("#members tbody tr", release.Number)
	o.lists("jobs", "invoices", "sweep", "backup")
	o.lists("leaders", "scheduler")
	o.lists("locks", "pool", "migration")
	o.says("#leaders", "1 candidate")
	o.says("#jobs", "exit code 3")
	o.follow("job/sweep")
	o.says("#job dl", " runs, the last ")
	o.follow("live/pool")
	o.says("#jobs", "every day in UTC\tin ")
	o.says("#jobs code", "conch lock invoices --rerun -- COMMAND")
	o.background("jobs", "pause", "backup", "--addr", "unix:"+filepath.Join(o.dir, "b"), "--by", "the operator", "--reason", "<b id=markup>disk swap")
	o.says("#jobs", "Paused by the operator since ")
	o.wait(`!document.querySelector("#markup")`)
	o.picture("overview.png")

	if err := first.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	o.says("#locks tr:has([data-lock=pool]) .holders", "the third")

	if err := o.c.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	o.says("#health", "3 voters (2 can vote), not encrypted, survives no failure.")
	o.says("#health", "Voter c is down")
	o.narrow("overview-390-dark.png")
	o.do(chromedp.SendKeys(chromedp.CSS("#filter"), "Failed cron"))
	o.lists("jobs", "invoices")
	o.says("#locks", "None matches the filter.")
}

func TestReservation(t *testing.T) {
	t.Parallel()
	o := withPast(t, 8)
	o.shell("conch acquire deploy --for 30m --owner build-17 --label '<b id=markup>release 17'")
	o.wait(`/reserved\s*<b id=markup>release 17\s+for \d+s, 29m left/.test(document.querySelector("#locks").innerText)`)
	o.wait(`document.querySelectorAll(".holders li").length == 1`)
	o.hold("web2", "lock", "deploy", "the migration", "--owner", "build-17")
	o.says("#locks", "the migration on "+thisMachine(t)+" through peer web2")
	o.says("#locks", "release 17")
	o.hold("web2", "lock", "import", "the importer", "--once", "today", "--lease", "5m")
	o.shell("mkfifo input; conch hold billing --once today --attempts 2 <input | { read -r acquired; } 3>input")
	o.shell("conch acquire billing --for 1h --owner maintenance")
	o.says("#jobs", "To run it again, start the job's program directly.")
	o.says("#jobs", "Its lock is reserved by maintenance")
	o.says("#jobs", "conch why billing")
	o.picture("reservation.png")
}

// Peers with long names are listed with role, health and address. A peer that hears nothing from
// the others cannot know who holds a lock, and says so.
func TestPeersFail(t *testing.T) {
	t.Parallel()
	const suffix = "-billing-worker-eu-central-1-production-7f9c4d"
	o := operateWith(t, suffix)
	row := func(peer, pattern, running string) {
		t.Helper()
		o.wait(fmt.Sprintf(`[...document.querySelectorAll("#members tbody tr")].some(r => /^%s\s+voter\s+%s\s+%s\s+%s$/s.test(r.innerText))`, peer+suffix, pattern, o.addrs[peer], running))
	}
	pictures := func(name string) {
		t.Helper()
		o.narrow(name + "-390-dark.png")
		o.do(chromedp.EmulateViewport(1280, 900), like("light"))
		o.picture(name + ".png")
	}
	o.hold("b", "lock", "billing", "the biller")
	o.says("#locks", "the biller")
	o.hold("a", "lock", "billing", "")
	o.click("[data-lock=billing]")
	o.says("#why", "Held by the biller on "+thisMachine(t)+" for ")
	o.says("#why", ", through peer b"+suffix)
	row("a", `up\s*for \w+\s+this peer`, release.Number)

	if err := o.c.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	o.wait(`document.title.startsWith("Voter c")`)
	row("c", `down\s*for .*refused`, "unknown")
	o.says("#members tbody tr", "c"+suffix) // Trouble comes first.
	pictures("dead-voter")

	if err := o.b.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	o.says("#health h2", "No lock can be acquired at a"+suffix+".")
	o.says("#health", "3 voters (1 can vote)")
	o.says("#why", fmt.Sprintf("Cannot tell whether billing is held: no answer from b%s, c%[1]s.", suffix))
	o.says("#why", fmt.Sprintf("No majority: b%s and c%[1]s are down.", suffix))
	o.says("#locks", "Locks may be held that are not shown")
	row("a", `up.*not ready`, release.Number)
	o.says("#members", "It may be cut off")
	o.wait(`!/[Nn]obody|No lock is|dead/.test(document.body.innerText)`)
	pictures("cut-off")
}

// The link that conch ui prints opens the lock, whatever its name is, and so does a typed one.
func TestLockNamesInLinks(t *testing.T) {
	t.Parallel()
	o := operate(t)
	const odd = "mail@example.org: 50%25 #1/@2"
	o.hold("a", "lock", odd, "the mailer")
	o.hold("a", "lock", "deploy@3", "the deployer")
	o.follow("live/deploy@3")
	o.says("#lock", "Lock deploy@3\n")
	o.says("#why", "Held by the deployer on "+thisMachine(t))

	p := open(t, serve(t, "ui", odd, "--addr", "unix:"+filepath.Join(o.dir, "b")))
	p.says("#why", "Held by the mailer on "+thisMachine(t))
	p.click(`[data-lock="deploy@3"]`)
	p.wait(`location.hash == "#live/deploy%403"`)
	p.says("#why", "Held by the deployer on "+thisMachine(t))
}

// caller returns a function that calls a method of the JSON API at a peer.
func (o *operated) caller(name string) func(method, request string) struct{ Session string } {
	peer := http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(o.dir, name))
	}}}
	return func(method, request string) (answer struct{ Session string }) {
		r, err := peer.Post("http://localhost/conch.v1.Locks/"+method, "application/json", strings.NewReader(request))
		if err != nil {
			o.Fatal(err)
		}
		defer func() { _ = r.Body.Close() }() // It was only read.
		if err := json.NewDecoder(r.Body).Decode(&answer); err != nil || r.StatusCode != http.StatusOK {
			o.Fatalf("%s: %s, %v", method, r.Status, err)
		}
		return answer
	}
}

// Of 500 locks a few are shown, until somebody wants all or uses the filter.
func TestManyLocks(t *testing.T) {
	t.Parallel()
	o := operate(t)
	call := o.caller("b")
	session := call("Open", `{"ttl": "600s", "host": "<b id=markup>pod-7"}`).Session
	for i := range 500 {
		call("Acquire", fmt.Sprintf(`{"session": %q, "requestId": "%d", "lock": "tenant-%03[2]d", "label": "the importer"}`, session, i))
	}
	o.says("#locks h2", "500")
	o.wait(`document.querySelectorAll("#locks tbody tr").length == 12`)
	o.picture("many.png")
	o.click("#locks .more")
	o.wait(`document.querySelectorAll("#locks tbody tr").length == 500`)
	o.do(chromedp.SendKeys(chromedp.CSS("#filter"), "importer pod-7 t-49"))
	o.says("#locks h2", "10 of 500")
	o.click(`[data-lock=tenant-499]`)
	o.says("#lock", "Lock tenant-499\n")
	o.says("#why", "Held by the importer on <b id=markup>pod-7 for ")
	o.says("#locks", "the importer on <b id=markup>pod-7 through peer b")
	o.narrow("many-390-dark.png")
	call("Close", fmt.Sprintf(`{"session": %q}`, session))
	o.says("#locks", "No lock is held or waited for.")
}
