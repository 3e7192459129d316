package client_test

import (
	"bytes"
	"log"
	"os"
	"strings"
	"testing"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/rpc/local"
)

func TestEmptyVariableSelectsNoPeer(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged) // The default handler of slog writes there.
	for _, name := range []string{credential.Env, credential.FileEnv, local.AddrEnv} {
		t.Setenv(name, "")
		_ = os.Unsetenv(name)
	}
	// accept returns what New has logged.
	accept := func(t *testing.T, cfg client.Config) string {
		t.Helper()
		logged.Reset()
		c, err := client.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		_ = c.Close()
		return logged.String()
	}

	for _, name := range []string{credential.Env, credential.FileEnv, local.AddrEnv} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, "")
			logged.Reset()
			if _, err := client.New(client.Config{}); err == nil || !strings.Contains(err.Error(), "$"+name+" is empty") || logged.Len() > 0 {
				t.Errorf("with the default address: %v; the log has %q", err, &logged)
			}
			for i, cfg := range []client.Config{{Addr: "unix:/s"}, {Credential: credentialFor(t, "a.invalid:1")}} {
				if said := accept(t, cfg); said != "" {
					t.Errorf("config %d: the log has %q", i, said)
				}
			}

			if name != local.AddrEnv {
				t.Setenv(local.AddrEnv, "unix:/s")
				if said := accept(t, client.Config{}); strings.Count(said, "\n") != 1 || !strings.HasSuffix(said, "="+name+"\n") {
					t.Errorf("beside an address, the log has %q", said)
				}
			}
		})
	}
}
