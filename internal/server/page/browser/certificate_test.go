package browser

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/conchlock/conch/internal/testkit/proxy"
)

// choosesAnyCertificate are the preferences of a profile that does not ask which certificate to show.
const choosesAnyCertificate = `{"profile": {"content_settings": {"exceptions": {"auto_select_certificate": {"*,*": {"setting": {"filters": [{}]}}}}}}}`

// withCredential opens a tab in a browser of its own, into which it has imported a credential as the manual says.
func (o *operated) withCredential() *tab {
	o.Helper()
	o.shell(`conch invite --client browser --rights see --pem >conch.pem &&
		openssl pkcs12 -export -in conch.pem -out conch.p12 -passout pass: &&
		mkdir -p .pki/nssdb profile/Default && certutil -N -d sql:.pki/nssdb --empty-password &&
		pk12util -i conch.p12 -d sql:.pki/nssdb -W '' &&
		printf %s "$1" >profile/Default/Preferences`, choosesAnyCertificate)

	ctx, end, err := launch(filepath.Join(o.dir, "profile"), chromedp.Env("HOME="+o.dir))
	if err != nil {
		o.Fatal(err)
	}
	o.Cleanup(end)
	return &tab{T: o.T, ctx: ctx}
}

// The user's exception for the peer's certificate holds for new connections, and after a restart of the peer.
func TestExceptionForTheCertificate(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("pk12util"); err != nil || browser == nil {
		t.Skip("it needs Chromium and pk12util in PATH. On Debian: apt-get install chromium libnss3-tools")
	}
	o, admin := &operated{tab: &tab{T: t}, dir: t.TempDir()}, freeAddr(t)
	flags := []string{"--dir", filepath.Join(o.dir, "web1.d"), "--socket", filepath.Join(o.dir, "web1"), "--admin", admin}
	peer := o.background(append([]string{"init", "--name", "web1", "--listen", freeAddr(t), "--serve", freeAddr(t)}, flags...)...)
	o.shell("conch lock ready --wait 50s -- true")
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	network := proxy.New(listener, proxy.Config{Dial: func() (net.Conn, error) { return net.Dial("tcp", admin) }})
	t.Cleanup(network.Close)

	o.tab = o.withCredential()
	err = chromedp.Do(o.ctx, chromedp.Navigate("https://"+network.Addr()+"/ui/"))
	if err == nil || !strings.Contains(err.Error(), "ERR_CERT_AUTHORITY_INVALID") {
		t.Fatalf("got %v, want the browser's warning", err)
	}
	o.do(chromedp.Click(chromedp.CSS("#details-button")), chromedp.Click(chromedp.CSS("#proceed-link")), chromedp.WaitVisible(chromedp.CSS("#health .chip")))
	o.says("#health", "Locks can be acquired at web1")

	network.Set(func(f *proxy.Faults) { f.Stall = true })
	o.says("#health", "The server of this page does not answer.")
	network.Break()
	network.Set(func(f *proxy.Faults) { f.Stall = false })
	o.says("#health", "Locks can be acquired at web1")

	if err := peer.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = peer.Wait() // It was interrupted.
	o.says("#health", "The server of this page does not answer.")
	o.background(append([]string{"peer"}, flags...)...)
	o.says("#health", "Locks can be acquired at web1")
}
