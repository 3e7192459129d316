package browser

import (
	"net/url"
	"os/exec"
	"strconv"
	"testing"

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

func TestJobStaysWhenItsPeerStops(t *testing.T) {
	t.Parallel()
	o := withPast(t, 8)
	o.click("[data-job=nightly-report]")
	o.says("#runs tbody tr", "exit code 3")

	o.signal("KILL", o.a)
	o.says("#health", "What follows is the last known state")
	o.says("#runs tbody tr", "exit code 3")
	o.says("#job", "nightly-report failed on web")
	o.wait(`!document.body.innerText.includes("cannot be shown")`)
	o.click("#up")
	o.says("#jobs", "nightly-report")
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

// A peer that has just restarted has no connections yet, which is no loss of the majority.
func TestOwnPeerRestarts(t *testing.T) {
	t.Parallel()
	o := operate(t)
	p := open(t, serve(t, "ui", "--addr", o.socket("b")))
	p.says("#health h2", "All is well.")
	p.do(chromedp.Evaluate[chromedp.Void](`
		window.alarms = [];
		new MutationObserver(() => alarms.push(...document.body.innerText.match(/.*no majority.*/i) ?? []))
			.observe(document.body, { subtree: true, childList: true, characterData: true })`))

	o.signal("KILL", o.b)
	p.says("#health h2", "The peer does not answer")
	o.background(o.b.Args[1:]...)
	p.says("#health h2", "All is well.")
	if alarms := value[[]string](p, "alarms"); len(alarms) > 0 {
		t.Errorf("the page has said %q", alarms)
	}
}
