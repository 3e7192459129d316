package browser

import (
	"fmt"
	"net/url"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// signal sends a signal, such as STOP, to a command.
func (o *operated) signal(name string, to *exec.Cmd) {
	o.Helper()
	if err := exec.Command("kill", "-"+name, strconv.Itoa(to.Process.Pid)).Run(); err != nil {
		o.Fatal(err)
	}
}

// The page says that its peer is frozen, and its clocks stand still. With --also, it changes to another peer.
func TestFrozenPeer(t *testing.T) {
	t.Parallel()
	o := withPast(t, 8)
	also := open(t, serve(t, "ui", "--addr", o.socket("web1"), "--also", o.socket("web2")))
	o.hold("web2", "lock", "import", "the importer")
	o.says("#locks", "the importer")
	also.says("#health", "Locks can be acquired at web1")

	o.signal("STOP", o.a)
	o.says("#health.bad h2", "The peer does not answer")
	o.says("#health", "What follows is the last known state, from ")
	o.says("#members", "was up")
	before := o.text("#locks")

	also.says("#health", "Locks can be acquired at web2")
	also.says("#health", "Voter web1 is down")
	also.says("#locks", "the importer")
	also.follow("job/cleanup")
	also.says("#runs", "exit code 3")
	if after := o.text("#locks"); after != before {
		t.Errorf("the page goes on counting: first %q, then %q", before, after)
	}
	o.fits("frozen")

	o.signal("CONT", o.a)
	o.says("#health", "Locks can be acquired at web1")
}

// The peer freezes before it dies, so that a request for the job's runs has time to fail.
func TestJobStaysWhenItsPeerStops(t *testing.T) {
	t.Parallel()
	o := withPast(t, 8)
	o.click("[data-job=nightly-report]")
	o.says("#runs tbody tr", "exit code 3")
	o.do(chromedp.Evaluate[chromedp.Void](`
		window.unanswered = false;
		const send = fetch;
		window.fetch = async (...request) => {
			unanswered = true;
			const response = await send(...request);
			unanswered = "error" in await response.clone().json();
			return response;
		}`))
	keepsRuns := func() {
		t.Helper()
		if runs := o.text("#runs"); !strings.Contains(runs, "exit code 3") || strings.Contains(runs, "cannot be shown") {
			t.Fatalf("the page has lost the runs: %s", runs)
		}
		o.says("#job", "nightly-report failed on web")
	}

	o.signal("STOP", o.a)
	o.wait(`(() => {
		const says = text => document.body.innerText.includes(text);
		const isSettled = !unanswered || document.querySelector("#runs.old");
		return says("cannot be shown") || (says("What follows is the last known state") && isSettled);
	})()`)
	keepsRuns()

	frozen := o.text("#health")
	o.signal("KILL", o.a)
	o.wait(fmt.Sprintf(`document.querySelector("#health").innerText != %q`, frozen))
	o.says("#health", "What follows is the last known state")
	keepsRuns()

	o.click("#up")
	o.says("#jobs", "nightly-report")
	o.says("#members", "was up")
}

func TestAddressExpires(t *testing.T) {
	t.Parallel()
	o := operate(t)
	var old *tab
	var listen string
	t.Run("the first conch ui", func(first *testing.T) {
		address := serve(first, "ui", "--addr", o.socket("a"))
		old = open(t, address)
		parsed, err := url.Parse(address)
		if err != nil {
			first.Fatal(err)
		}
		listen = parsed.Host
	})
	old.says("#health h2", "The server of this page does not answer.")

	serve(t, "ui", "--addr", o.socket("a"), "--listen", listen)
	old.says("#health h2", "The address of this page has expired.")
}

// A peer that has just restarted has no connections yet, so the page gives it five seconds before it
// reports a loss of the majority. The other voters are frozen, or they would answer before the page asks.
func TestOwnPeerRestarts(t *testing.T) {
	t.Parallel()
	o := withPast(t, 8)
	o.signal("KILL", o.a)
	o.says("#health h2", "The peer does not answer")
	o.signal("STOP", o.b)
	o.signal("STOP", o.c)

	began := time.Now()
	restarted := o.background("peer", "--dir", filepath.Join(o.dir, "web1.d"), "--socket", filepath.Join(o.dir, "web1"))
	t.Cleanup(func() { _ = restarted.Process.Kill() }) // An orderly stop would wait for the other voters.
	o.wait(`/no majority/i.test(document.body.innerText)`)
	if after := time.Since(began); after < 5*time.Second {
		t.Errorf("%s after the restart, the page says: %s", after, o.text("#health"))
	}

	o.signal("CONT", o.b)
	o.signal("CONT", o.c)
	o.says("#health", "Locks can be acquired at web1")
}
