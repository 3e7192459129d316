package browser

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/internal/text/release"
)

// withPast starts a cluster as users do, and gives it the jobs of testdata/past. The page is that of web1.
func withPast(t *testing.T, jobs int) *operated {
	t.Helper()
	return restored(t, fmt.Sprint("-jobs ", jobs), "newsletter")
}

// withCrontab is withPast for the lines of the crontab shop. Its runners are stand-ins with the label and the
// note of real ones, because all peers are on one machine. The file has changed since web1 became active.
func withCrontab(t *testing.T) *operated {
	t.Helper()
	o := restored(t, "-crontab shop", "shop/newsletter")
	label := func(host, version string) string {
		return cronname.Runner{Who: "shop@" + host, Version: version}.Label()
	}
	note := cronname.Note{Minute: time.Now(), Version: "4be21c"}.Encode()
	o.background("lead", "shop/crontab", "--addr", "unix:"+filepath.Join(o.dir, "web1"), "--label", label("web1", "90f3a7"),
		"--", "sh", "-c", `"$0" note set shop/crontab "$1" && exec sleep 1000`, conch, string(note))
	o.says("#crontabs", "is active on web1. It uses version 4be21c. There is no standby.")

	for _, host := range []string{"web2", "web3"} {
		o.hold(host, "lead", "shop/crontab", label(host, "4be21c"))
	}
	o.says("#crontabs", "Standing by: web2 and web3 with version 4be21c.")
	o.says("#crontabs", "Conch's release: "+release.Number+" on web1, web2 and web3.")
	return o
}

// restored starts the cluster with the jobs that testdata/past prints with some flags, and pauses one of them.
func restored(t *testing.T, flags, paused string) *operated {
	t.Helper()
	if browser == nil {
		t.Skip("there is no Chromium in PATH")
	}
	o := &operated{tab: &tab{T: t}, dir: t.TempDir()}
	start := func(name string, args ...string) *exec.Cmd {
		peer := o.background(append(args, "--name", name, "--dir", filepath.Join(o.dir, name+".d"), "--socket", filepath.Join(o.dir, name),
			"--listen", "127.0.0.1:0", "--serve", freeAddr(t))...)
		t.Cleanup(func() { _ = peer.Process.Kill() }) // An orderly stop would wait for the other voters.
		return peer
	}
	o.a = start("web1", "init")
	o.shell("conch lock ready --wait 50s -- true && conch invite >web2.txt && conch invite >web3.txt")
	o.tab = open(t, serve(t, "ui", "--addr", "unix:"+filepath.Join(o.dir, "web1")), chromedp.EmulateViewport(1280, 720), like("light"))
	join := func(name string) *exec.Cmd {
		return start(name, "join", "--invitation-file", filepath.Join(o.dir, name+".txt"))
	}
	o.b, o.c = join("web2"), join("web3")
	o.says("#health", "survives 1 failure")
	o.says("#health h2", "All is well.")
	o.shell("past " + flags + " >backup && conch restore backup")
	o.shell("conch jobs pause " + paused + " --by deploy@web2 --reason 'the mail server is being moved'")
	o.says("#states", "1 paused")
	return o
}

func freeAddr(t *testing.T) string {
	t.Helper()
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	return addrs[0]
}

// shell runs a script at web1.
func (o *operated) shell(script string, args ...string) {
	o.Helper()
	cmd := exec.CommandContext(o.Context(), "sh", append([]string{"-c", script, "sh"}, args...)...)
	cmd.Dir = o.dir
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(conch)+":"+os.Getenv("PATH"), "CONCH_ADDR=unix:"+filepath.Join(o.dir, "web1"))
	if out, err := cmd.CombinedOutput(); err != nil {
		o.Fatalf("%s: %v: %s", script, err, out)
	}
}

// obey copies the command of a job's page that has some text, and runs it with true as the job's command.
func (o *operated) obey(text string) {
	o.Helper()
	o.click(fmt.Sprintf(`#job .copy[aria-label*=%q]`, text))
	o.shell(strings.Replace(value[string](o.tab, "getSelection().toString()"), "COMMAND", "true", 1))
}

// fits demands that nothing sticks out on a phone, a tablet or a laptop.
func (o *operated) fits(picture string) {
	o.Helper()
	o.narrow(picture + "-390-dark.png")
	o.do(chromedp.EmulateViewport(768, 1024), like("light"))
	o.wait(`document.documentElement.scrollWidth <= 768`)
	o.picture(picture + "-768.png")
	o.do(chromedp.EmulateViewport(1280, 720))
	o.wait(`document.documentElement.scrollWidth <= 1280`)
	o.picture(picture + ".png")
}

// The page leads an operator from the headline to the runs of a job, and its commands work as they are shown.
func TestHistory(t *testing.T) {
	t.Parallel()
	o := withPast(t, 8)
	o.hold("web2", "lock", "reindex", "deploy@web2 (process 1, ./reindex)", "--every", "1s")
	o.says("#states", "1 hung")
	if err := o.c.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	o.says("#health .chip", "web3 down")
	o.wait(`document.title == "1 job hangs, 1 has failed and 1 is overdue · Conch"`)
	o.wait(`[...document.querySelectorAll("#jobs tbody tr:not(.below)")].every(r => r.offsetHeight < 40)`)
	o.fits("jobs-8")

	o.click("[data-job=nightly-report]")
	o.says("#job", "nightly-report failed on web")
	o.says("#runs tbody tr", "exit code 3")
	o.wait(`["good", "warn", "bad"].map(c => document.querySelectorAll("#durations g." + c).length).join() == "57,2,1"`)
	o.fits("history")
	o.click("#runs .more")
	o.says("#runs", "3 times, until ")
	o.do(chromedp.Reload()) // The address alone leads to the same runs.
	o.obey("jobs pause")
	o.obey("jobs resume")
	o.obey("--rerun")
	o.says("#runs tbody tr", "succeeded")

	o.click("#up")
	o.click("[data-job=reindex]")
	o.says("#why", "Held by deploy@web2")
	o.says("#runs", "running")
	o.fits("history-hung")
	o.obey("jobs pause")
	o.says("#job .badge", "paused")
	o.says("#runs", "failed")
	o.says("#health h2", "Job sync-prices is overdue.")
	o.follow("job/nightly")
	o.says("#job", "No job has this name.")
}

func TestManyJobs(t *testing.T) {
	t.Parallel()
	o := withPast(t, 500)
	o.says("#health h2", "5 jobs have failed and 1 is overdue.")
	o.wait(`document.querySelectorAll("[data-job]").length == 12`)
	o.fits("jobs-500")
	o.click("#jobs .more")
	o.wait(`document.querySelectorAll("[data-job]").length == 500`)
	o.click(`[data-filter="is:overdue"]`)
	o.lists("jobs", "sync-prices")
	o.follow("job/db-backup")
	o.says("#runs .more", "Show all 100")
	o.fits("history-100")
}

// Names, keys and labels are text on the page, and single words in its commands.
func TestHostileJob(t *testing.T) {
	t.Parallel()
	o := withPast(t, 8)
	const name, key = `<b id=markup>it's  $(touch ran) 50%25 #&/`, `</title><i id=markup>"; touch ran`
	label := "<img id=markup src=x>" + strings.Repeat("long", 40)
	o.shell(`! conch lock "$1" --once "$2" --label "$3" --attempts 1 -- false`, name, key, label)
	o.shell(`! conch lock __proto__ --once constructor -- false`)
	o.says("#jobs", "conch lock __proto__ ")
	o.fits("hostile-overview")
	o.click(`[data-job^="<b"]`)
	o.says("#runs", key)
	o.says("#runs", label[:40])
	o.wait(fmt.Sprintf(`!document.querySelector("#markup") && document.querySelector("#job h2").textContent == %q`, name))
	o.fits("hostile-history")
	o.obey("--rerun")
	o.says("#job .badge", "ok")
	o.shell("! test -e ran")
	open(t, serve(t, "ui", name, "--addr", "unix:"+filepath.Join(o.dir, "web2"))).says("#runs", key)
}

func TestLimitedCredential(t *testing.T) {
	t.Parallel()
	o := withPast(t, 8)
	o.shell("conch invite --client viewer --rights see --locks 'db-*,cleanup' >credential")
	o.tab = open(t, serve(t, "ui", "--credential-file", filepath.Join(o.dir, "credential")), chromedp.EmulateViewport(1280, 720))
	o.lists("jobs", "cleanup", "db-backup")
	o.wait(`!/nightly|failed(?! or missed)/.test(document.body.innerText + document.title)`)
	o.click("[data-job=cleanup]")
	o.says("#runs", "exit code 3")
	o.follow("job/nightly-report")
	o.says("#runs", "The runs cannot be shown: ")
	o.says("#runs", "credential")
	o.says("#health h2", "The runs of this job are not known.")
	o.wait(`!document.querySelector("#runs tbody tr, #durations g, #job code") && !document.body.innerText.includes("No job has this name")`)
	o.picture("denied.png")
}

// The list has the cause of a failure, and the job's page has its last lines, as text.
func TestOutputOfFailedJob(t *testing.T) {
	t.Parallel()
	o := withPast(t, 8)
	output := "Traceback (most recent call last):\n  File \"/srv/" + strings.Repeat("shop/", 30) + "export.py\", line 12, in <module>\n" +
		"    print(\"<img id=markup src=x>\", row[\"customer\"])\nKeyError: 'customer'"
	o.shell(`for try in 1 2; do ! conch lock customers --once 2027-01 --attempts 2 --label web1 --keep-output -- sh -c 'echo "$0" >&2; exit 1' "$1"; done`, output)
	o.says("#jobs", "KeyError: 'customer'")
	o.wait(`!document.querySelector("#markup")`)
	o.fits("jobs-cause")
	o.click("[data-job=customers]")
	o.wait(fmt.Sprintf(`document.querySelector("#job pre")?.textContent == %q && !document.querySelector("#markup")`, output))
	o.fits("history-output")
}

// The page shows the version that each runner uses, and that a job has not run yet.
func TestRunners(t *testing.T) {
	t.Parallel()
	o := withCrontab(t)
	o.click(`[data-lock="shop/crontab"]`)
	o.says("#lock", "shop@web2 with version 4be21c")
	o.wait(`!/90f3a7|queued with/.test(document.body.innerText)`)
	o.wait(`document.querySelector('[data-job="shop/sync-prices"]').closest("tr").querySelector(".badge.plain + span")?.innerText == "no run yet"`)
	o.fits("runners")
}

// A run that has not begun in time is shown as late, and can be found by that word.
func TestLateJob(t *testing.T) {
	t.Parallel()
	o := restored(t, "-late", "newsletter")
	o.says("#states", "1 late")
	o.wait(`/^late\s*by \d+m/.test(document.querySelector('[data-job="audit"]').closest("tr").querySelector(".badge.warn").parentElement.innerText)`)
	o.fits("late")
	o.click(`[data-filter="is:late"]`)
	o.lists("jobs", "audit")

	o.click("[data-job=audit]")
	o.says("#job .advice", "audit is late: it was due ")
}

// The page lists the lines of a crontab before they run, and its command for a rerun works with an odd path.
func TestCrontab(t *testing.T) {
	t.Parallel()
	o := withPast(t, 8)
	file, daily := filepath.Join(o.dir, "it's <b>"), fmt.Sprintf("0 %d * * * ", time.Now().UTC().Add((9-3)*time.Hour).Hour()) // three hours ago in Tokyo
	write := func(text string) { o.shell(`printf %s "$2" >new && mv new "$1"`, file, text) }
	lines := "CRON_TZ=Asia/Tokyo\n# conch: report\n" + daily + "ls mended\n" + daily + "./sync\n"
	write(lines + "# conch: former\n" + daily + "true\n")
	runner := exec.CommandContext(t.Context(), conch, "cron", "shop", file)
	runner.Dir, runner.Env = o.dir, append(os.Environ(), "CONCH_ADDR=unix:"+filepath.Join(o.dir, "web2"))
	if err := runner.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = runner.Wait() }) // It was killed.
	o.says("#crontabs", "it's <b>) is active on ")
	o.shell(`! conch cron shop "$1" --rerun report && conch cron shop "$1" --rerun former && touch mended`, file)
	o.says("#jobs", "it's <b>:4")
	o.says("#jobs", "--rerun shop/report")
	write(lines)
	o.says("#states", "1 retired")
	o.wait(`!document.querySelector('[data-job="shop/former"]')`)
	o.fits("crontab")
	o.click(`[data-filter="is:retired"]`)
	o.lists("jobs", "shop/former")

	o.follow("job/shop%2Freport")
	o.says("#job", file+":3")
	o.says("#job .advice", " JST (")
	o.says("#runs tbody tr", "GMT+9")
	o.wait(`!document.querySelector("#job").innerText.includes("conch ask")`) // There is no standby.
	o.fits("crontab-job")
	o.obey("--rerun")
	o.says("#runs tbody tr", "succeeded")
	o.shell(`conch jobs forget shop/report "$(conch jobs shop/report --runs | awk '/succeeded/ {print $1}')" | grep 'does not repeat it.*--rerun shop/report'`)
}
