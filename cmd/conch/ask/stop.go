package ask

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/view"
)

// settleTime is how long conch status --can-stop waits before it refuses. In a rolling restart, the
// previous machine can be ready a second before the members have announced their new links.
const settleTime = 5 * time.Second

// runCanStop is conch status --can-stop.
func (o *statusOptions) runCanStop(cmd *cobra.Command, c *client.Client) error {
	judge, named := anyCanStop, o.local.NamesOnePeer(cmd.Context(), c)
	if named {
		judge = view.Status.CanStop
	}
	s, err := settledStatus(cmd.Context(), c.Status, judge)
	if err != nil {
		return exit.NoAnswer(c, err)
	}
	stop, who := judge(s), "any one member"
	if named {
		who = s.Name
	} else if stop.Safe {
		v, _, _ := lookWithJobs(cmd.Context(), c, "", false) // A client may lack the right to look.
		stop = unlessStateDeleted(v.Warnings)
	}
	if o.json {
		err = o.encode(cmd.OutOrStdout(), stop)
	} else if stop.Safe {
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s can stop: the others can grant locks without it\n", who)
	}
	switch {
	case stop.Safe:
		return err
	case !named:
		return exit.With(exit.Unknown, fmt.Errorf("cannot tell which peer is to stop: %s", stop.Reason))
	case stop.Unknown:
		return exit.With(exit.Unknown, fmt.Errorf("cannot tell whether %s can stop: %s. Run conch status on another machine", who, stop.Reason))
	}
	return exit.With(exit.False, fmt.Errorf("the cluster cannot spare %s: %s", who, stop.Reason))
}

// anyCanStop replaces Status.CanStop if the peer that has answered may not be the one that is to stop.
func anyCanStop(s view.Status) view.Stop {
	if s.Health.Survives > 0 && s.CanStop().Safe {
		return view.Stop{Safe: true}
	}
	return view.Stop{Unknown: true, Reason: fmt.Sprintf("the credential or address can lead to any member, and %s cannot confirm that each of them could stop. "+
		"Name one peer with --addr unix:PATH, or with its address for clients, which is --addr IP:7420 unless --serve sets another port", s.Name)}
}

// unlessStateDeleted allows any member to stop, unless a voter would lose its state by that.
func unlessStateDeleted(warnings []view.Warning) view.Stop {
	for _, w := range warnings {
		if w.Kind == view.ProblemStateDeleted {
			return view.Stop{Unknown: true, Reason: w.String()}
		}
	}
	return view.Stop{Safe: true}
}

// settledStatus calls status until judge allows a stop or settleTime has passed, and returns the last result.
func settledStatus(ctx context.Context, status func(context.Context) (view.Status, error), judge func(view.Status) view.Stop) (view.Status, error) {
	settling, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	for retry := exit.NewRetry(); ; {
		s, err := exit.Within(ctx, status)
		if err != nil || judge(s).Safe || len(s.Health.Voters) < 3 || !retry.Wait(settling) {
			return s, err
		}
	}
}
