package ask

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/view"
)

// Status returns conch status.
func Status() *cobra.Command {
	var o viewOptions
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the health of the cluster, its peers, locks and jobs",
		Long: "Print whether the peer on this machine is ready, how many more failures the cluster\n" +
			"survives, the other peers, the locks of the whole cluster, and the states of its jobs.\n" +
			"Each line that begins with WARNING names something to repair, such as a voter that is\n" +
			"down, a broken link or a full disk. The exit code is 0 if the peer is ready, 1 if not, and\n" +
			"69 if no peer answers. To monitor jobs, use conch jobs --check.",
		Args: exit.Args(),
		RunE: o.local.Asking(o.runStatus),
	}
	o.local.Add(cmd)
	cmd.Flags().BoolVar(&o.json, "json", false, "print JSON")
	return cmd
}

func (o *viewOptions) runStatus(cmd *cobra.Command, c *client.Client) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	s, err := exit.Within(ctx, c.Status)
	if err != nil {
		return exit.NoAnswer(c, err)
	}
	v, err := exit.Within(ctx, func(ctx context.Context) (view.View, error) { return c.Look(ctx, "") })
	if err != nil {
		return exit.NoAnswer(c, err)
	}
	jobs := jobsBeside(ctx, c, "")
	if o.json {
		err = o.encode(out, struct {
			Roll show.Roll  `json:"peers"`
			View *view.View `json:"view"`
			Jobs *view.Jobs `json:"jobs"`
		}{show.RollOf(&s, v.At), &v, jobs})
	} else {
		err = show.Status(show.Fit(out), &s, &v)
		show.JobSummary(show.Fit(out), jobs)
	}
	if err == nil && !s.Health.Ready {
		return exit.With(exit.False, nil)
	}
	return err
}
