package ask

import (
	"github.com/spf13/cobra"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/playground"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/access/rights"
	"github.com/conchlock/conch/internal/server/page/live"
)

// UI returns conch ui.
func UI() *cobra.Command {
	var (
		local   settings.Client
		serving playground.Serving
		also    []string
	)
	cmd := &cobra.Command{
		Use:               "ui [LOCK]",
		ValidArgsFunction: settings.CompleteLocks,
		Short:             "Open a page that shows the running cluster",
		Long: "Serve a page on the loopback interface, and open it in the browser. It shows the problems of\n" +
			"conch alerts, the cluster's jobs, leaders, locks and peers, and the runs of LOCK or its queue\n" +
			"and recent holds. It changes nothing. From another machine, reach it with ssh -L, at any\n" +
			"local port.\n\n" +
			"The command asks the peer on this machine, which asks the others about locks. With --also,\n" +
			"the page changes to another peer while that one does not answer. It also shows which peers\n" +
			"these other peers cannot reach. The exit code is 69 if the peer on this machine does not\n" +
			"answer at the start.",
		Args: exit.ArgsUpTo(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			local.WarnTLS(cmd, also...)
			c, err := local.Dial()
			if err != nil {
				return err
			}
			defer c.Close()
			if _, err := exit.Within(cmd.Context(), c.Status); err != nil {
				return exit.NoAnswer(c, err)
			}
			lock := ""
			if len(args) > 0 {
				lock = args[0]
			}
			peers := []live.Source{pageSource{c, &local}}
			for _, addr := range also {
				other, err := local.DialAt("--also", addr)
				if err != nil {
					return err
				}
				defer other.Close()
				peers = append(peers, other)
			}
			return serving.ShowPeers(cmd, lock, peers...)
		},
	}
	local.Add(cmd)
	serving.Add(cmd)
	cmd.Flags().StringArrayVar(&also, "also", nil, "address of another peer to ask, as for --addr; repeat it for more")
	return cmd
}

// pageSource lets the page fit its advice to the rights of the client's credential.
type pageSource struct {
	*client.Client
	flags *settings.Client
}

// Rights implements rights.Limited.
func (s pageSource) Rights() *rights.Rights { return s.flags.Rights() }
