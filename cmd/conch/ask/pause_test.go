package ask

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/view"
)

// Without a name, conch jobs pause lists the jobs that begin with "pause". If none is known, the name is
// missing, whether or not a majority answers.
func TestBarePauseIsWrongUsageWithoutAMajority(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3)
		cluster.Cut("a")
		<-time.After(time.Minute)

		cmd := new(cobra.Command)
		cmd.SetContext(t.Context())
		cmd.SetOut(io.Discard)
		list := jobsOptions{viewOptions: viewOptions{lock: "pause"}, ifEmpty: exit.Usage("name a job")}
		if err := list.runJobs(cmd, cluster.Client("a")); !errors.Is(err, list.ifEmpty) {
			t.Errorf("got %v, want %v", err, list.ifEmpty)
		}
	})
}

func TestWarningsAboutAPause(t *testing.T) {
	t.Parallel()
	line := view.Crontab{Name: "shop", Line: 4}
	jobs := []view.Job{
		{Name: "shop/report", Crontab: line}, {Name: "shop/sync-12ab34-2", Crontab: line},
		{Name: "shop/build-12ab34"}, {Name: "shop/old", Crontab: view.Crontab{Name: "shop", Retired: true}},
	}
	for name, want := range map[string]string{
		"shop/": "A prefix pauses nothing", "shop/sync-12ab34-2": "above line 4: # conch: /shop/sync-12ab34-2",
		"shop/old": "is retired", "shop/report": "", "shop/build-12ab34": "",
	} {
		if got := pauseWarning(name, name != "shop/", jobs); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
