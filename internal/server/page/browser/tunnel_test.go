package browser

import (
	"net"
	"net/url"
	"path/filepath"
	"testing"

	"github.com/conchlock/conch/internal/testkit/proxy"
)

// A tunnel that stops forwarding closes no connection. The page notices it, and recovers by itself.
func TestDeadTunnel(t *testing.T) {
	t.Parallel()
	address, err := url.Parse(serve(t, "peer", "--name", "a", "--peer", "a="+freeAddr(t), "--socket", filepath.Join(t.TempDir(), "a"), "--admin", "127.0.0.1:0", "--log-level", "off"))
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	tunnel := proxy.New(listener, proxy.Config{Dial: func() (net.Conn, error) { return net.Dial("tcp", address.Host) }})
	t.Cleanup(tunnel.Close)
	p := open(t, "http://"+tunnel.Addr()+"/ui/")
	p.says("#health", "Locks can be acquired at a")

	tunnel.Set(func(f *proxy.Faults) { f.Stall = true })
	p.says("#health", "The server of this page does not answer.")

	tunnel.Set(func(f *proxy.Faults) { f.Stall = false })
	p.says("#health", "Locks can be acquired at a")
}
