package jobrun

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/memo"
)

// repeating is a hold that stores each change twice, as a client does that has missed the answer.
type repeating struct {
	locker.Hold
	record *memo.Memo
}

func (repeating) Token() algo.Token { return 7 }

func (h repeating) Remember(_ context.Context, change func(*memo.Memo) error) error {
	return errors.Join(change(h.record), change(h.record))
}

type exitError int

func (exitError) Error() string   { return "the command has failed" }
func (e exitError) ExitCode() int { return int(e) }

func TestRepeatedReportCountsOneFailure(t *testing.T) {
	h, r := repeating{record: new(memo.Memo)}, new(Run)
	r.Key, r.At = "tonight", time.Now()

	err := r.Report(t.Context(), h, exitError(3), "")
	if err != nil {
		t.Fatal(err)
	}

	failed := h.record.Message().GetFailed()
	if failed.GetFailures() != 1 || failed.GetExitCode() != 3 {
		t.Errorf("the record has %v, want one failure with exit code 3", failed)
	}
}
