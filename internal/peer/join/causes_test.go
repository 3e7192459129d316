package join

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
)

func TestHostNameThatIsNoName(t *testing.T) {
	for host, want := range map[string]string{"DB_01": "--name db-01", "_": "--name web1", strings.Repeat("a", 64): "--name " + strings.Repeat("a", 63)} {
		if _, err := nameOrHost("", host); err == nil || !strings.HasSuffix(err.Error(), want) || !strings.Contains(err.Error(), "host name") {
			t.Errorf("%s: got %v, want %q", host, err, want)
		}
	}
	for given, want := range map[string]string{"": "web1.example", "a": "a"} {
		if name, err := nameOrHost(given, "Web1.example"); name != want {
			t.Errorf("got %q, %v; want %q", name, err, want)
		}
	}
}

// A path that drops large packets lets the connection through, but not the handshake.
func TestStalledHandshakeIsNotSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for want, dial := range map[error]func(context.Context, string) (net.Conn, error){
			errSilent: func(ctx context.Context, _ string) (net.Conn, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			},
			errStalled: func(context.Context, string) (net.Conn, error) {
				conn, _ := net.Pipe()
				return conn, nil
			},
		} {
			if _, err := (Host{Dial: dial}).exchange(t.Context(), "a.invalid:7400", nil, nil, request{}); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
	})
}
