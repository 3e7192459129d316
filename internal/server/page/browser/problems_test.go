package browser

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// socket returns the address of a peer for --addr.
func (o *operated) socket(peer string) string { return "unix:" + filepath.Join(o.dir, peer) }

// The page has the problem that conch alerts reports, and does not list the lock that counts the failures.
func TestLeaderCrashesInALoop(t *testing.T) {
	t.Parallel()
	o := operate(t)
	o.says("#health h2", "All is well.")
	for _, peer := range []string{"a", "b"} {
		o.background("lead", "mailer", "--addr", o.socket(peer), "-c", "exit 1")
	}

	o.says("#health.bad h2", "The leaders of mailer keep failing.")
	o.says("#health", "The last was ")
	o.says("#leaders", " recent failures")
	o.says("#leaders .failures", "exit code 1")
	o.lists("leaders", "mailer")
	o.says("#locks", "No lock is held or waited for.")
	o.fits("crash-loop")
}

func TestCrontabWithoutRunner(t *testing.T) {
	t.Parallel()
	o := restored(t, "-crontab shop", "shop/newsletter")
	const nextRuns = `[...document.querySelectorAll('#jobs [data-column="Next run"]')].filter(td => td.textContent.startsWith("in ")).length`
	o.says("#health", "The crontab shop has no runner, so its jobs do not start.")
	o.wait(nextRuns + " == 0")
	o.fits("no-runner")

	o.hold("web2", "lead", "shop/crontab", "shop@web2, queued with version 4be21c")
	o.wait(nextRuns + ` > 0 && !document.querySelector("#health").innerText.includes("no runner")`)
	o.says("#leaders tbody th", "the runners of a crontab")
}

func TestScreenOfAJobHasAllProblems(t *testing.T) {
	t.Parallel()
	o := withPast(t, 8)
	o.click("[data-job=nightly-report]")
	if err := o.c.Process.Kill(); err != nil {
		t.Fatal(err)
	}

	o.says("#health", "1 job has failed and 1 is overdue.")
	o.says("#health", "Voter web3 is down")
	o.says("#health a", "sync-prices")
	o.says("#job dl", "Failed or missed")
	o.says("#runs", "failed or missed")
	o.fits("job-and-voter")
}

// A lock's panel says who has held it, and why each hold ended. A leader's row has its note.
func TestRecentHolds(t *testing.T) {
	t.Parallel()
	o := operate(t)
	o.tab = open(t, serve(t, "ui", "--addr", o.socket("a")), chromedp.EmulateViewport(1280, 900))
	o.background("lead", "api", "--addr", o.socket("b"), "--label", "<b id=markup>api-1", "--", "sh", "-c", `"$0" note set api '<b id=markup>10.0.0.5:80' && exec sleep 1000`, conch)
	o.says("#leaders", "Note: <b id=markup>10.0.0.5:80")
	o.hold("c", "lead", "api", "api-2")
	o.says("#leaders", "1 candidate")
	o.click("[data-lock=api]")
	o.says("#holds li", "held")

	// Every member reads its whole history for an answer, so the page does not ask while nothing changes.
	const requests = `performance.getEntriesByType("resource").filter(e => e.name.includes("api/holds"))`
	o.wait(requests + `.some(e => performance.now() > e.responseEnd + 10000)`)
	if n := value[int](o.tab, requests+".length"); n > 2 {
		t.Errorf("the page has asked %d times for the same holds", n)
	}

	o.shell(`conch unlock api --force --reason test --addr "$1"`, o.socket("a"))
	o.says("#holds li:nth-child(2)", "forced")
	o.says("#holds li:nth-child(2)", "<b id=markup>api-1 on "+thisMachine(t))
	o.says("#holds li:first-child", "api-2")
	o.wait(`!document.querySelector("#markup")`)

	if err := o.b.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	o.wait(`/Holds through b .*may be missing\. No answer/.test(document.querySelector("#holds").innerText)`)
	o.fits("holds")
	if text := o.text("#holds"); strings.Contains(text, "No hold is recorded") {
		t.Errorf("the panel says: %s", text)
	}
}
