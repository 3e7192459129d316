package ask

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
)

// The links between the peers stay up throughout.
func TestStatusCountsOnlyVotersThatAnswerANewCall(t *testing.T) {
	const mute = "does not answer a new call"
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.NewInvited(t, 3)
		<-time.After(settleTime)
		for _, c := range []struct {
			delay time.Duration
			peers string
			flags *statusOptions
			code  int
			says  string
		}{
			{2 * time.Second, "a", &statusOptions{check: true}, exit.OK, "survives 1 failure"},
			{2 * time.Second, "a", &statusOptions{canStop: true}, exit.OK, "a can stop"},
			{time.Hour, "a", &statusOptions{}, exit.OK, "survives 1 failure"},
			{time.Hour, "a", &statusOptions{check: true}, exit.False, "WARNING: voter c " + mute + " from a"},
			{time.Hour, "a", &statusOptions{check: true, viewOptions: viewOptions{json: true}}, exit.False, `"voter_mute"`},
			{time.Hour, "a", &statusOptions{canStop: true}, exit.False, "cannot spare a: c " + mute},
			{time.Hour, "a,b", &statusOptions{canStop: true}, exit.Unknown, "cannot confirm"},
			{time.Hour, "c", &statusOptions{canStop: true}, exit.OK, "c can stop"},
		} {
			synctest.Wait() // The peer closes the connections of the last command.
			env.Open(cluster).DelayNewCalls("a", "c", c.delay)
			var out strings.Builder
			cmd := new(cobra.Command)
			cmd.SetContext(t.Context())
			cmd.SetOut(&out)

			err := c.flags.runStatus(cmd, cluster.Client(c.peers))
			result, _ := errors.AsType[exit.Error](err)
			if err != nil {
				out.WriteString(err.Error())
			}
			if result.Code != c.code || !strings.Contains(out.String(), c.says) {
				t.Errorf("at %s with a delay of %s: want exit code %d and %q, got %d and:\n%s", c.peers, c.delay, c.code, c.says, result.Code, &out)
			}
		}
	})
}
