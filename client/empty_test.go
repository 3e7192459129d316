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

func TestEmptyVariableGetsAWarning(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged) // The default handler of slog writes there.
	for _, name := range []string{credential.Env, credential.FileEnv, local.AddrEnv} {
		t.Setenv(name, "")
		_ = os.Unsetenv(name)
	}
	for _, name := range []string{credential.Env, credential.FileEnv, local.AddrEnv} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, "")
			for i, cfg := range []client.Config{{}, {Addr: "unix:/s"}, {Credential: credentialFor(t, "a.invalid:1")}} {
				logged.Reset()
				c, err := client.New(cfg)
				if err != nil {
					t.Fatal(err)
				}
				_ = c.Close()
				if said := logged.String(); i == 0 && (strings.Count(said, "\n") != 1 || !strings.HasSuffix(said, "="+name+"\n")) || i > 0 && said != "" {
					t.Errorf("config %d: the log has %q", i, said)
				}
			}
		})
	}
}
