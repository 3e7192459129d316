package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// filter replaces the text of the filter, and leaves the focus there.
func (p *tab) filter(text string) {
	p.Helper()
	p.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`filter.focus(); filter.value = %q; void filter.dispatchEvent(new Event("input"))`, text)))
}

func TestFilter(t *testing.T) {
	t.Parallel()
	o := withCrontab(t)
	step := func(name string, check func(*operated)) {
		t.Run(name, func(t *testing.T) { check(&operated{tab: &tab{T: t, ctx: o.ctx}, dir: o.dir}) })
	}

	step("a lock that is not in use", func(o *operated) {
		o.shell("conch lock Deploy --label 'release 17' -- true")
		o.filter("Deploy")
		o.says("#lookup", "Look up the lock Deploy")
		o.picture("lookup.png")
		o.do(chromedp.KeyEvent(kb.Enter))
		o.says("#holds", "release 17")
		o.fits("lookup-panel")
	})
	step("an exit code", func(o *operated) {
		o.shell(`! conch lock nine --once today --keep-output -- sh -c 'echo no paper >&2; exit 9' &&
			! conch lock one --once today --label 'deploy@web1 (process 999, sh)' -- false &&
			! conch lock ninety --once today -- sh -c 'exit 90'`)
		o.filter("")
		o.says("#jobs", "exit code 90")
		o.filter("exit code 9")
		o.lists("jobs", "nine")
		o.filter("999")
		o.lists("jobs")
	})
	step("the exact name", func(o *operated) {
		o.hold("web2", "lock", "customer/21", "the importer")
		o.hold("web2", "lock", "customer/217", "the importer")
		o.hold("web3", "lock", "customer/217", "the importer")
		o.filter("customer/2")
		o.lists("locks", "customer/217", "customer/21")
		o.filter("customer/21")
		o.lists("locks", "customer/21", "customer/217")
	})
	step("an accent", func(o *operated) {
		o.hold("web2", "lock", "café", "the waiter")
		o.filter("cafe")
		o.lists("locks", "café")
	})
	step("another spelling", func(o *operated) {
		const typed = "\u2699\ufe0f\u00a0re\u2011build"
		o.hold("web2", "lock", typed, "the builder")
		o.filter(typed)
		o.lists("locks", "\u2699 re-build")
		o.do(chromedp.KeyEvent(kb.Enter))
		o.says("#why", "the builder")
	})
	step("the lock of conch alerts", func(o *operated) {
		o.hold("web2", "lock", "price-alerts-20270108", "the mailer")
		o.filter("mailer")
		o.lists("locks", "price-alerts-20270108")
		o.background("alerts", "--addr", o.socket("web1"), "--for", "0s", "-c", "exec sleep 1000")
		o.filter("alerts-")
		o.says("#locks", "the lock of conch alerts")
	})
	step("the sentences about crontabs", func(o *operated) {
		o.filter("shop")
		o.says("#crontabs", "is active on web1")
		o.do(chromedp.EmulateViewport(380, 720))
		o.filter("newsletter")
		o.wait(`document.querySelector("#crontabs").innerText == ""`)
		o.inView("[data-job]")
	})
	step("the focus", func(o *operated) {
		o.filter("nightly")
		o.do(chromedp.Focus(chromedp.CSS(`[data-job="shop/nightly-report"]`)), chromedp.KeyEvent(kb.Enter))
		o.says("#job", "Copy")
		o.do(chromedp.KeyEvent(kb.Tab))
		o.wait(`document.activeElement.matches("#job .copy")`)
	})
}

func TestNamesStayAsTheyAre(t *testing.T) {
	t.Parallel()
	o := withPast(t, 8)
	o.shell(`conch jobs pause nightly-report && conch jobs pause sync-prices && ! conch lock "$1" --once today -- false`, "Report for Acme Inc. Berlin")
	o.says("#health h2", "Job Report for Acme Inc. Berlin has failed.")

	// The real problems that begin with a peer's name, such as a failing disk, are hard to bring about.
	o.do(chromedp.Evaluate[chromedp.Void](`
		const parse = JSON.parse, added = { tone: "warn", text: "web2 cannot write to its disk" };
		void (JSON.parse = (text) => parse(text, (key, value) => key == "findings" && value ? [...value, added] : value))`))
	if err := o.b.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	o.says("#health .chip", "web2 down")
	o.says("#health ul", "web2 cannot write to its disk.")
	o.fits("names")

	if err := o.c.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	o.wait(`document.title == "No lock can be acquired at web1 · Conch"`)
	o.wait(`!/Web\d/.test(document.body.innerText) && ![...document.querySelectorAll('[data-column="Next run"]')].some(td => td.textContent.startsWith("in "))`)
	o.fits("no-majority")
}
