package live

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/access/rights"
	"github.com/conchlock/conch/view"
)

// hungJob is a source with one job that hangs, and with a credential.
type hungJob struct {
	Source
	may *rights.Rights
}

func (s hungJob) Rights() *rights.Rights { return s.may }

func (hungJob) History(context.Context, string) (view.History, error) {
	run := &view.Run{By: "ops@web1 (process 7, conch lock)", Starter: view.StartedByCommand, Took: time.Hour}
	return view.History{At: time.Now(), Job: &view.Job{Name: "report", State: view.JobHung, Token: 7, Running: run}}, nil
}

func TestPageOffersForceOnlyWithTheRight(t *testing.T) {
	for right, wantsForce := range map[string]bool{"end": true, "take": false} {
		may, err := rights.New([]string{right}, nil)
		if err != nil {
			t.Fatal(err)
		}

		runs, err := runsOf(t.Context(), hungJob{may: may}, "report")
		if err != nil {
			t.Fatal(err)
		}
		steps := fmt.Sprint(runs.Digest.Steps)
		if strings.Contains(steps, "--force") != wantsForce || strings.Contains(steps, rights.AskOperator) == wantsForce {
			t.Errorf("with the right %s, the steps are %s", right, steps)
		}
	}
}
