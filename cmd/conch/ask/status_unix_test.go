//go:build unix

package ask

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// A peer that is ready says that jobs would wait, also for the other voter.
func TestStatusWarnsOfStores(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	addr := conchtest.TwoOfThree(t)
	conchtest.Wait(t, "the warning of voter b", func() bool {
		code, out, _ := runConch(t, "status", "--addr", addr)
		return code == exit.OK && strings.Contains(out, "\nWARNING: voter b: its store is empty, so notes and jobs wait for voter c")
	})
	var status struct {
		Peers struct{ Store view.Store }
		View  view.View
	}
	_, out, _ := runConch(t, "status", "--addr", addr, "--json")
	if err := json.Unmarshal([]byte(out), &status); err != nil {
		t.Fatal(err)
	}
	if s := status.Peers.Store; !s.Blank || s.Limit != 64<<20 || !strings.Contains(s.Warning, "voter c") || len(status.View.Warnings) == 0 {
		t.Errorf("as JSON: %s", out)
	}
}
