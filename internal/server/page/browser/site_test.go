package browser

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
)

// maxEngine is what the engine may weigh, compressed, so that the first view takes no more
// than two and a half megabytes.
const maxEngine = 2_400_000

// The static site works below a folder of any web server, with the engine in the browser, and
// without a network once it was there.
func TestSite(t *testing.T) {
	t.Parallel()
	if browser == nil {
		t.Skip("there is no Chromium in PATH")
	}
	dir := filepath.Join(t.TempDir(), "site")
	build := exec.Command(conch, "play", "--site", dir)
	build.Dir = "../../../.."
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if info, err := os.Stat(filepath.Join(dir, "engine.wasm.gz")); err != nil || info.Size() > maxEngine {
		t.Errorf("the engine: %+v, %v", info, err)
	}
	server := httptest.NewServer(http.StripPrefix("/a/folder", http.FileServer(http.Dir(dir))))
	defer server.Close()
	p := open(t, server.URL+"/a/folder/#tie")
	p.wait(phase("b", "waiting"))
	p.click("#step")
	p.wait(place + `.startsWith("3 / ")`)
	p.click("#programs")
	p.do(chromedp.KeyEvent("c"))
	p.wait(phase("c", "waiting"))

	p.wait(`location.hash.endsWith("rc")`)
	p.wait(`navigator.serviceWorker.ready.then(() => true)`)
	server.Close()
	p.do(chromedp.Reload())
	p.wait(phase("c", "waiting"))
	p.click("#step")
	p.wait(place + ` == "5 / 5"`)
}

// plainTab returns a tab whose page may report errors.
func plainTab(t *testing.T, address string) *tab {
	t.Helper()
	if browser == nil {
		t.Skip("there is no Chromium in PATH")
	}
	ctx, end := chromedp.NewContext(browser)
	t.Cleanup(end)
	p := &tab{T: t, ctx: ctx}
	p.do(chromedp.Navigate(address))
	return p
}

func TestSiteAsAFile(t *testing.T) {
	t.Parallel()
	file, err := filepath.Abs("../site/index.html")
	if err != nil {
		t.Fatal(err)
	}

	p := plainTab(t, "file://"+file)
	after := value[string](p, `getComputedStyle(document.querySelector("h1"), "::after").content`)
	if got := p.text("body") + after; !strings.Contains(got, "needs a web server") || strings.Contains(got, "loading") {
		t.Errorf("the page says %q", got)
	}
}

func TestEngineIsDownloadedAgain(t *testing.T) {
	t.Parallel()
	var status atomic.Int32
	status.Store(http.StatusServiceUnavailable)
	mux := http.NewServeMux()
	mux.Handle("/", http.FileServer(http.Dir("../site")))
	mux.HandleFunc("/engine.wasm.gz", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) })
	for path, text := range map[string]string{"/config.json": `{"engine":"wasm"}`, "/wasm_exec.js": "// no engine"} {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			if _, err := io.WriteString(w, text); err != nil {
				t.Error(err)
			}
		})
	}
	server := httptest.NewServer(mux)
	defer server.Close()

	p := plainTab(t, server.URL+"/#tie")
	p.wait(`document.querySelector("#notice").textContent.includes("503")`)
	status.Store(http.StatusBadGateway)
	p.follow("ring")
	p.wait(`document.querySelector("#notice").textContent.includes("502")`)
}
