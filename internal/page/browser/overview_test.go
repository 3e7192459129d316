package browser

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// operated is a cluster of three voters, of which c can be ended. The page is that of a.
type operated struct {
	*tab
	dir  string
	b, c *exec.Cmd
}

func operate(t *testing.T) *operated {
	t.Helper()
	o := &operated{dir: t.TempDir()}
	var peers []string
	for _, name := range []string{"a", "b", "c"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		peers = append(peers, "--peer", name+"="+l.Addr().String())
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	peer := func(name string) []string {
		return append([]string{"peer", "--name", name, "--socket", filepath.Join(o.dir, name), "--admin", "127.0.0.1:0", "--log-level", "off"}, peers...)
	}
	address := serve(t, peer("a")...)
	o.tab = open(t, address+"/ui/", chromedp.EmulateViewport(1280, 900), like("light"))
	o.b, o.c = o.background(peer("b")...), o.background(peer("c")...)
	o.says("#health", "Locks can be acquired at a: 3 of 3 voters can vote, and the cluster survives 1 failure.")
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

// says waits until an element has a text.
func (o *operated) says(selector, text string) {
	o.Helper()
	o.wait(fmt.Sprintf("document.querySelector(%q)?.innerText.includes(%q)", selector, text))
}

// lists waits until a table has the rows of these locks, in this order.
func (o *operated) lists(table string, locks ...string) {
	o.Helper()
	o.wait(fmt.Sprintf(`[...document.querySelectorAll("#%s [data-lock]")].map(b => b.dataset.lock).join(" ") == %q`, table, strings.Join(locks, " ")))
}

// narrow demands that nothing sticks out on a phone.
func (o *operated) narrow(picture string) {
	o.Helper()
	o.do(chromedp.EmulateViewport(390, 844), like("dark"))
	o.wait(`document.documentElement.scrollWidth <= 390`)
	o.picture(picture)
}

// The page shows health, jobs, leaders and all holders of a lock, above the circle of peers.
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
	o.click(`#locks [data-lock=pool]`)
	o.wait(phase("a", "inside") + " && " + phase("b", "inside"))
	o.wait(`/^(a and b|b and a) hold pool.$/.test(document.querySelector("#verdict").innerText)`)
	o.hold("c", "lock", "pool", "the third", "--slots", "2")
	o.says("#locks", "1 waiter")
	o.lists("jobs", "sweep", "invoices", "backup")
	o.lists("leaders", "scheduler")
	o.lists("locks", "migration", "pool")
	o.says("#leaders", "1 candidate")
	o.says("#jobs", "exit code 3")
	o.says("#jobs", " missed, the last ")
	o.says("#jobs", "every day in UTC; next in ")
	o.says("#health", "1 job is overdue.\n1 job is failing.")
	o.wait(`!document.querySelector("#markup") && document.querySelector("#locks").offsetTop < document.querySelector(".scene").offsetTop`)
	o.picture("overview.png")

	// All that is said of a change are whole sentences about one peer each.
	if err := first.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	o.wait(phase("c", "inside"))
	o.wait(`[...document.querySelectorAll("#what, #then li")].every(e => /^[abc] (has got|no longer holds) pool/.test(e.innerText))`)

	if err := o.c.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	o.says("#health", "2 of 3 voters can vote, and the cluster survives no failure.\nVoter c is down")
	o.narrow("overview-390-dark.png")
	o.do(chromedp.SendKeys(chromedp.CSS("#filter"), "Failing cron"))
	o.lists("jobs", "invoices")
	o.says("#locks", "None matches the filter.")
}

// A peer that hears nothing from the others cannot know who holds a lock, and says so.
func TestCutOff(t *testing.T) {
	t.Parallel()
	o := operate(t)
	o.hold("b", "lock", "billing", "the biller")
	o.says("#verdict", "b holds billing.")
	if err := errors.Join(o.b.Process.Kill(), o.c.Process.Kill()); err != nil {
		t.Fatal(err)
	}
	o.says("#health", "Peer a is not ready: 1 of 3 voters can vote")
	o.says("#verdict", "Cannot tell whether billing is held: no answer from b, c.")
	o.says("#locks", "Locks may be held that are not shown")
	o.wait(`!/Nobody|No lock is|no longer holds|dead/.test(document.body.innerText)`)
	o.picture("cut-off.png")
}

// Of 500 locks a few are shown, until somebody wants all or uses the filter.
func TestManyLocks(t *testing.T) {
	t.Parallel()
	o := operate(t)
	peer := http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(o.dir, "b"))
	}}}
	call := func(method, request string) (answer struct{ Session string }) {
		r, err := peer.Post("http://localhost/conch.v1.Locks/"+method, "application/json", strings.NewReader(request))
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		if err := json.NewDecoder(r.Body).Decode(&answer); err != nil || r.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s, %v", method, r.Status, err)
		}
		return answer
	}
	session := call("Open", `{"ttl": "600s"}`).Session
	for i := range 500 {
		call("Acquire", fmt.Sprintf(`{"session": %q, "requestId": "%d", "lock": "tenant-%03[2]d", "label": "the importer"}`, session, i))
	}
	o.says("#locks h2", "500")
	o.wait(`document.querySelectorAll("#locks tbody tr").length == 12`)
	o.picture("many.png")
	o.click("#locks .more")
	o.wait(`document.querySelectorAll("#locks tbody tr").length == 500`)
	o.do(chromedp.SendKeys(chromedp.CSS("#filter"), "importer t-49"))
	o.says("#locks h2", "10 of 500")
	o.click(`[data-lock=tenant-499]`)
	o.says("#verdict", "b holds tenant-499.")
	o.narrow("many-390-dark.png")
	call("Close", fmt.Sprintf(`{"session": %q}`, session))
	o.says("#locks", "No lock is held or waited for.")
}
