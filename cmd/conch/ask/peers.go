package ask

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/show"
)

// Peers returns conch peers.
func Peers() *cobra.Command {
	var o viewOptions
	cmd := &cobra.Command{
		Use:   "peers",
		Short: "List the peers, and whether they are connected",
		Long: "Print the peers that the peer on this machine knows: whether they are connected and\n" +
			"since when, whether their votes count, their addresses, and which of them are considered\n" +
			"dead, and why. A peer without a vote lists other such peers as unlinked, unless they\n" +
			"contend for a lock. With --watch, print them again whenever something changes, until\n" +
			"interrupted. The exit code is 69 if no peer answers.",
		Args: exit.Args(),
		RunE: o.local.Asking(o.runPeers),
	}
	o.add(cmd)
	return cmd
}

func (o *viewOptions) runPeers(cmd *cobra.Command, c *client.Client) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	if o.watch {
		on := newScreen(out)
		return again(cmd, c, c.WatchPeers, func(s conch.Status) error {
			if s.Silent != "" {
				exit.Warn(cmd, "%s, so this may be out of date", s.Silent)
				on.last = "-" // The next answer is shown even if it is the same.
				return nil
			}
			if o.json {
				return o.encode(out, show.RollOf(&s, time.Now()))
			}
			var key, text strings.Builder
			err := errors.Join(show.Peers(&key, stillStatus(s), time.Unix(0, 0)), show.Peers(&text, &s, time.Now()))
			on.show(key.String(), text.String())
			return err
		})
	}
	s, err := exit.Within(ctx, c.Status)
	if err != nil {
		return exit.NoAnswer(c, err)
	}
	if o.json {
		return o.encode(out, show.RollOf(&s, time.Now()))
	}
	return show.Peers(show.Fit(out), &s, time.Now())
}
