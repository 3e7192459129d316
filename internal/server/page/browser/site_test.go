package browser

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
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
