package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// inView waits until an element is wholly in the window, and nothing covers it.
func (p *tab) inView(selector string) {
	p.Helper()
	p.wait(fmt.Sprintf(`(e => {
		const r = e?.getBoundingClientRect();
		return r && r.top >= -1 && r.bottom <= innerHeight && e.contains(document.elementFromPoint(r.left + r.width / 2, r.top + r.height / 2));
	})(document.querySelector(%q))`, selector))
}

// takeLocks holds some locks through a peer. Their names are customer/0000 and so on.
func (o *operated) takeLocks(peer string, n int) {
	o.Helper()
	call := o.caller(peer)
	var session string
	for i := range n {
		if i%500 == 0 { // A session has a limit.
			session = call("Open", `{"ttl": "600s"}`).Session
		}
		call("Acquire", fmt.Sprintf(`{"session": %q, "requestId": "%d", "lock": "customer/%04[2]d", "label": "the importer"}`, session, i))
	}
}

// A peer lists only 1,000 of its locks. The page asks for the others that it needs.
func TestMoreLocksThanAViewLists(t *testing.T) {
	t.Parallel()
	o := operate(t)
	o.hold("b", "lead", "scheduler", "scheduler at b")
	o.says("#leaders", "scheduler at b")
	o.hold("c", "lead", "scheduler", "scheduler at c")
	o.takeLocks("b", 1100)
	o.says("#locks", "At least 101 more locks are in use")
	o.says("#leaders .holders", "scheduler at b")

	o.hold("b", "lead", "sweeper", "sweeper at b")
	o.says("#locks", "At least 102 more locks are in use")
	o.do(chromedp.Reload()) // A new stream reads the history of leads at once.
	o.says("#leaders", "sweeper at b")
	o.says("#health h2", "No problem is known.")
	o.follow("live/customer%2F1099")
	o.says("#why", "Held by the importer")
	o.follow("live/customer%2F2000")
	o.says("#why", "Not held.")
}

func TestPanelAmongManyLocks(t *testing.T) {
	t.Parallel()
	o := operate(t)
	o.takeLocks("b", 300)
	o.hold("c", "lock", "customer/0250", "the latecomer")
	o.says("#locks tbody tr", "customer/0250")
	o.wait(`document.querySelector("#lock").hidden`)

	o.tab = open(t, serve(t, "ui", "customer/0217", "--addr", o.socket("a")), chromedp.EmulateViewport(1280, 720))
	o.says("#why", "Held by the importer")
	o.inView("#why")
	o.says("#locks [aria-pressed=true]", "customer/0217")
	o.fits("panel")
	o.click("#lock .close")
	o.wait(`document.querySelector("#lock").hidden && location.hash == "#live/"`)

	o.click(`[data-lock="customer/0250"]`)
	o.says("#lock ol", "the latecomer")
	o.do(chromedp.KeyEvent(kb.Escape))
	o.wait(`document.querySelector("#lock").hidden && document.activeElement.dataset.lock == "customer/0250"`)

	o.do(chromedp.KeyEvent(kb.Enter))
	o.inView("#why")
	o.do(chromedp.SendKeys(chromedp.CSS("#filter"), "0111"))
	o.lists("locks", "customer/0111")
	o.wait(`document.querySelector("#lock").hidden`)
}

// A browser has six connections to a server.
func TestManyTabs(t *testing.T) {
	t.Parallel()
	o := operate(t)
	o.job("backup", "day", 0)
	address := serve(t, "ui", "backup", "--addr", o.socket("a"))
	var tabs []*tab
	for range 8 {
		tabs = append(tabs, open(t, address))
	}

	o.job("invoices", "month", 3)
	for _, p := range tabs {
		p.says("#runs", "succeeded")
		p.says("#health h2", "Job invoices has failed.")
	}

	// The newest tab reads the stream for all, until it goes elsewhere.
	tabs[7].do(chromedp.Navigate("about:blank"))
	o.job("payroll", "month", 3)
	for _, p := range tabs[:7] {
		p.says("#health h2", "2 jobs have failed.")
	}
}

func TestJobsWithLongNames(t *testing.T) {
	t.Parallel()
	o := restored(t, "-jobs 82 -tenants warehouse/nightly-export-tenant-%d", "newsletter")
	o.click("#jobs .more")
	for _, width := range []int64{720, 1024, 1280} {
		o.do(chromedp.EmulateViewport(width, 720))
		o.wait(`[...document.querySelectorAll("#jobs tbody th")].filter(th => th.scrollWidth <= th.clientWidth).length == 82`)
	}
	o.click("#jobs .more")
	o.fits("long-names")
}

func TestFocusAndPositionStay(t *testing.T) {
	t.Parallel()
	o := withPast(t, 80)
	const job, link = "tenant-060/export", `[data-job="tenant-060/export"]`
	const hasFocus = `document.activeElement.dataset.job == "` + job + `"`
	o.click("#jobs .more")
	o.click(link)
	o.says("#runs", "succeeded")
	o.do(chromedp.Evaluate[chromedp.Void]("history.back()"))
	o.wait(hasFocus)
	o.inView(link)

	o.do(chromedp.KeyEvent(kb.Enter))
	o.says("#runs", "succeeded")
	o.click("#up")
	o.wait(hasFocus)
	o.inView(link)

	// The row moves up, and a new button appears among the states.
	o.hold("web2", "lock", job, "the exporter", "--every", "1s")
	o.says("#states", "1 hung")
	o.wait(hasFocus)
	o.click(`[data-filter="is:ok"]`)
	o.shell("conch jobs resume newsletter")
	o.wait(`!document.querySelector("#states").innerText.includes("paused") && document.activeElement.dataset.filter == "is:ok"`)
}

func TestFilterAndSections(t *testing.T) {
	t.Parallel()
	o := withPast(t, 8)
	o.follow("locks")
	o.inView("#locks h2")
	o.follow("jobs")
	o.inView("#jobs h2")

	o.shell(`! conch lock "$1" --once today --keep-output -- sh -c 'echo no paper >&2; exit 1'`, "z\u00fcrich")
	for _, filter := range []string{"zu\u0308rich", "no paper"} {
		o.filter(filter)
		o.lists("jobs", "z\u00fcrich")
	}
}
