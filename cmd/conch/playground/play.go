// Package playground has the commands that show peers at work in a browser.
package playground

import (
	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/server/page"
)

// options are the flags of conch play.
type options struct {
	Serving
	addr string
	site string
}

// Play returns conch play. With --addr it does what ui does, which is conch ui.
func Play(ui *cobra.Command) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "play [MOMENT]",
		Short: "Open a page to play with peers: step by step, forward and back",
		Long: "Serve a page on the loopback interface, and open it in the browser. On it, peers with any\n" +
			"of the algorithms compete for a lock. You decide what happens next: deliver a message, cut\n" +
			"a link, kill a peer, or let it play. Every step can be taken back.\n\n" +
			"MOMENT is a link to the page, or its part after #: the name of a prepared moment, such\n" +
			"as maekawa-circle, or a whole run.\n\n" +
			"With --site, write the page into a directory instead, for any web server. That needs Go and\n" +
			"a clone of the repository.",
		Args: exit.ArgsUpTo(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.site != "" {
				exit.Ignored(cmd, "with --site, which only writes files", "addr", "listen", "no-browser")
				if len(args) > 0 {
					exit.Warn(cmd, "the moment has no effect with --site: add #%s to the address of the page", momentOf(args[0]))
				}
				if err := writeSite(cmd.Context(), o.site); err != nil {
					return err
				}
				return exit.Result(cmd, map[string]any{"dir": o.site}, "%s has the page; any web server can serve it\n", o.site)
			}
			moment := ""
			if len(args) > 0 {
				moment = momentOf(args[0])
			}
			if cmd.Flags().Changed("addr") {
				return o.hand(cmd, ui, args)
			}
			if err := checkMoment(moment); err != nil {
				return err
			}
			return o.serve(cmd, page.Config{Engine: "http"}, moment, playHandler())
		},
	}
	o.Add(cmd)
	f := cmd.Flags()
	f.Lookup("json").Usage += "; with --site, the key is dir"
	f.StringVar(&o.site, "site", "", "write the page and its engine into this new or empty directory, as a static site")
	f.StringVar(&o.addr, "addr", "", "show the running cluster of the peer at this address instead, as conch ui does")
	return cmd
}

// hand lets ui do the work, with the flags that both have.
func (o *options) hand(cmd, ui *cobra.Command, args []string) error {
	for _, name := range []string{"addr", "listen", "no-browser", "json"} {
		if err := ui.Flags().Set(name, cmd.Flag(name).Value.String()); err != nil {
			return err
		}
	}
	ui.SetContext(cmd.Context())
	ui.SetOut(cmd.OutOrStdout())
	return ui.RunE(ui, args)
}
