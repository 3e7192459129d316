package ask

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
)

// conch ui serves the page, and what the peer says.
func TestUI(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	line := child.Start(t, child.Self("ui", "report", "--no-browser", "--addr", addr)).Line()
	base, found := strings.CutSuffix(line, "#live/report")
	if !found {
		t.Errorf("the address is %s", line)
	}
	for path, want := range map[string]string{"config.json": `{"engine":"","live":true}`, "api/live": `data: {"source":0,`} {
		answer, err := http.Get(base + path)
		if err != nil {
			t.Fatal(err)
		}
		text := make([]byte, len(want))
		if _, err := io.ReadFull(answer.Body, text); err != nil || string(text) != want {
			t.Errorf("%s: %s, %v; want %s", path, text, err, want)
		}
		answer.Body.Close()
	}
}

func TestUIWithoutPeer(t *testing.T) {
	t.Parallel()
	conchtest.Refuses(t, program(), "ui --no-browser --addr unix:"+t.TempDir()+"/none", exit.NoPeer, "none")
	conchtest.Refuses(t, program(), "ui --no-browser --addr nowhere", exit.Misused, "--addr")
	_, addr := conchtest.Alone(t)
	conchtest.Refuses(t, program(), "ui --no-browser --addr "+addr+" --also nowhere", exit.Misused, "--also")
}
