package exit

import (
	"errors"
	"strings"
	"testing"

	"github.com/conchlock/conch/client"
)

// A network that drops large packets lets a connection through, but not its handshake.
func TestSilentPeerOnAnotherMachine(t *testing.T) {
	for addr, want := range map[string]string{
		"unix:/run/conch.sock":          "is it stopped?",
		"localhost:7420":                "is it stopped?",
		"a.invalid:7420":                "check the MTU",
		"unix:/run/conch.sock,b.test:1": "check the MTU",
	} {
		c, err := client.New(client.Config{Addr: addr}) // It contacts nobody.
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })

		err = NoAnswer(c, ErrStopped)
		if !errors.Is(err, ErrStopped) || !strings.HasPrefix(err.Error(), "the peer at "+addr) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %q, want the advice %q", err, want)
		}
	}
}
