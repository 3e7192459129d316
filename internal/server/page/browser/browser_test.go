package browser

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// patience is more than anything here takes on a busy machine.
const patience = 50 * time.Second

var (
	conch   string          // the command, built from this tree
	browser context.Context // nil: there is none
)

func TestMain(m *testing.M) {
	os.Exit(run(m))
}

func run(m *testing.M) int {
	if chromium() == "" {
		fmt.Println("There is no Chromium in PATH, so the page is not tested. On Debian: apt-get install chromium")
		return m.Run()
	}
	dir, err := os.MkdirTemp("", "conch-page")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	conch = filepath.Join(dir, "conch")
	build := exec.Command("go", "build", "-o", dir, "./cmd/conch", "./internal/server/page/testdata/past")
	build.Dir = "../../../.."
	if out, err := build.CombinedOutput(); err != nil {
		panic(string(out))
	}
	ctx, end, err := launch(filepath.Join(dir, "profile"))
	if err != nil {
		panic(err)
	}
	defer end()
	browser = ctx
	return m.Run()
}

// launch starts Chromium with the profile in a directory.
func launch(profile string, options ...chromedp.ExecAllocatorOption) (_ context.Context, end func(), _ error) {
	options = append(options,
		chromedp.ExecPath(chromium()), chromedp.UserDataDir(profile),
		chromedp.Headless, chromedp.DisableGPU, chromedp.NoFirstRun,
		chromedp.WSURLReadTimeout(patience),
	)
	for _, flag := range []string{"disable-quic", "disable-background-networking", "disable-component-update", "disable-sync", "hide-scrollbars"} {
		options = append(options, chromedp.Flag(flag, true))
	}
	if os.Getuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}

	ctx, endProcess := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, endTab := chromedp.NewContext(ctx, chromedp.WithErrorf(func(string, ...any) {})) // it complains of news from a newer browser
	return ctx, func() { endTab(); endProcess() }, chromedp.Do(ctx)
}

func chromium() string {
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return ""
}

// serve runs a command that serves the page, and returns the address that it prints.
func serve(t *testing.T, args ...string) string {
	t.Helper()
	if browser == nil {
		t.Skip("there is no Chromium in PATH")
	}
	cmd := exec.Command(conch, args...)
	cmd.Env = append(os.Environ(), "DISPLAY=", "WAYLAND_DISPLAY=") // so that no other browser opens it
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
	})
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		if _, address, found := strings.Cut(lines.Text(), "http://"); found {
			go func() { _, _ = io.Copy(io.Discard, out) }()
			address, _, _ = strings.Cut(address, ": ")
			return "http://" + address
		}
	}
	t.Fatalf("conch %s prints no address: %v", strings.Join(args, " "), lines.Err())
	return ""
}

// tab is a page in the browser.
type tab struct {
	*testing.T
	ctx context.Context
}

// open opens an address in a tab of its own. The test fails if the page reports an error.
func open(t *testing.T, address string, before ...chromedp.Action[chromedp.Void]) *tab {
	t.Helper()
	ctx, end := chromedp.NewContext(browser)
	messages := chromedp.Console(ctx)
	read := make(chan struct{})
	go func() {
		defer close(read)
		for m, err := range messages {
			if err != nil {
				return
			}
			isBrokenStream := strings.HasSuffix(m.URL, "/api/live") // The page shows that itself.
			if (m.Type == "error" && !isBrokenStream) || m.IsException() {
				t.Errorf("the page reports: %s", m)
			}
		}
	}()
	t.Cleanup(func() { <-read })
	t.Cleanup(end)
	p := &tab{T: t, ctx: ctx}
	p.do(before...)
	p.do(chromedp.Navigate(address))
	p.wait(`document.querySelectorAll("#stage .peer").length > 1 || document.querySelector(".live:not(.demo) #health .chip")`)
	return p
}

func (p *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	p.Helper()
	if err := chromedp.Do(p.ctx, actions...); err != nil {
		p.Fatal(err)
	}
}

// wait waits until an expression is true in the page.
func (p *tab) wait(expression string) {
	p.Helper()
	if err := chromedp.Do(p.ctx, chromedp.Poll[chromedp.Void](expression, chromedp.WithPollingTimeout(patience))); err != nil {
		p.Fatalf("%s: %v; the page says: %s", expression, err, p.text("main"))
	}
}

// text returns what an element says.
func (p *tab) text(selector string) string {
	p.Helper()
	return value[string](p, fmt.Sprintf("document.querySelector(%q).innerText", selector))
}

// value returns what an expression gives in the page.
func value[T any](p *tab, expression string) T {
	p.Helper()
	v, err := chromedp.Run(p.ctx, chromedp.Evaluate[T](expression))
	if err != nil {
		p.Fatalf("%s: %v", expression, err)
	}
	return v
}

// click clicks an element when it is there.
func (p *tab) click(selector string) {
	p.Helper()
	p.wait(fmt.Sprintf("document.querySelector(%q)", selector))
	p.do(chromedp.Click(chromedp.CSS(selector)))
}

// follow follows a link to a moment.
func (p *tab) follow(moment string) {
	p.Helper()
	p.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf("location.hash = %q", moment)))
}
