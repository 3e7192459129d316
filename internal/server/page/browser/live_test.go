package browser

import (
	"bufio"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// A running cluster is seen on the page, which may kill a peer and start it again. Names and
// labels stay text.
func TestCluster(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := open(t, serve(t, "demo", "--play", "--dir", filepath.Join(dir, "run"), "--ttl", "2s"), chromedp.EmulateViewport(1280, 900))
	p.wait(`document.querySelectorAll("#stage .peer").length == 3 && document.querySelector("#stage .inside")`)

	const name, label = `<b id=markup>x</b>`, `<img id=markup src=x onerror=alert(1)>`
	socket := filepath.Join(dir, "run", "state", "a", "conch.sock")
	lock := exec.Command(conch, "lock", name, "--addr", "unix:"+socket, "--label", label, "--", "cat")
	in, err := lock.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := lock.Start(); err != nil {
		t.Fatal(err)
	}
	p.click(`[data-lock="<b id=markup>x</b>"]`)
	p.wait(phase("a", "inside") + ` && document.querySelector("#why").textContent.includes("<img id=markup")`)
	p.wait(`!document.querySelector("#markup")`)
	p.picture("cluster.png")
	in.Close()
	if err := lock.Wait(); err != nil {
		t.Fatal(err)
	}
	p.wait(phase("a", "idle"))

	p.click(`[data-peer=b]`)
	p.click(`[data-step=kb]`)
	p.wait(phase("b", "dead"))
	p.picture("cluster-dead.png")
	p.click(`[data-peer=b]`)
	p.click(`[data-step=sb]`)
	p.wait(phase("b", "running"))
	p.follow("live/demo") // Its row comes and goes, so a click could miss it.
	p.wait(`document.querySelector("#stage .inside") && document.querySelector("#stage .waiting")`)
	p.do(chromedp.EmulateViewport(390, 844), like("dark"))
	p.picture("cluster-390-dark.png")
}

// The page at the admin address of a peer shows the cluster, and changes nothing.
func TestAdminAddress(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var peers []string
	for _, name := range []string{"a", "b"} {
		peers = append(peers, "--peer", name+"="+freeAddr(t))
	}
	var address string
	for _, name := range []string{"a", "b"} {
		address = serve(t, append([]string{"peer", "--name", name, "--socket", filepath.Join(dir, name), "--admin", "127.0.0.1:0", "--log-level", "off"}, peers...)...)
	}
	p := open(t, address+"/ui/", chromedp.EmulateViewport(1280, 900))
	lock := exec.Command(conch, "lock", "x", "--addr", "unix:"+filepath.Join(dir, "a"), "--", "cat")
	in, err := lock.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := lock.Start(); err != nil {
		t.Fatal(err)
	}
	p.click(`[data-lock=x]`)
	p.says("#why", ", through peer a")
	p.picture("admin.png")
	const controls = `[...document.querySelectorAll("button, select, output, svg")].filter(e => e.checkVisibility() && !e.closest("#locks, #lock")).map(e => e.outerHTML).join()`
	if shown := value[string](p, controls); shown != "" {
		t.Errorf("the page shows parts of the playground: %s", shown)
	}
	in.Close()
	if err := lock.Wait(); err != nil {
		t.Fatal(err)
	}
	p.says("#why", "Not held.")
}

// The page explains the lease of a frozen holder, and does not call its lock free.
func TestLeaseWithoutAHolder(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "a")
	address := serve(t, "peer", "--name", "a", "--peer", "a="+freeAddr(t), "--socket", socket, "--ttl", "20s", "--admin", "127.0.0.1:0", "--log-level", "off")
	p := open(t, address+"/ui/", chromedp.EmulateViewport(1280, 900))

	holder := exec.Command(conch, "hold", "x", "--addr", "unix:"+socket, "--label", "<b id=markup>billing-1</b>")
	if _, err := holder.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := holder.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = holder.Process.Kill(), holder.Wait() })
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	p.click(`[data-lock=x]`)

	if err := exec.Command("kill", "-STOP", strconv.Itoa(holder.Process.Pid)).Run(); err != nil {
		t.Fatal(err)
	}
	p.says("#why", "; peer a has lost touch with that client (its lease ends in ")
	p.says("#why", "Held by <b id=markup>billing-1</b>")
	p.says("#locks", "no peer confirms it now")
	p.wait(`!document.querySelector("#markup")`)
	p.picture("lapsing.png")
	p.says("#why", "Not held.")
}

// A page whose scripts have not arrived cannot know what it is to show.
func TestSlowConnection(t *testing.T) {
	t.Parallel()
	p := open(t, serve(t, "play"))
	files := http.NewServeMux()
	files.Handle("/", http.FileServer(http.Dir("../site")))
	files.HandleFunc("/js/main.js", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Type", "text/javascript") })
	server := httptest.NewServer(files)
	defer server.Close()
	p.do(chromedp.Navigate(server.URL))
	if text, title := strings.TrimSpace(p.text("body")), p.text("title"); text != "Conch" || title != "Conch" {
		t.Errorf("the page has the title %q, and says %q", title, text)
	}
}
