package ask

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/view"
)

// vouch sets Change.Vouch if a new address can only rest on the operator's word, and the operator gives it.
func (o *changeOptions) vouch(cmd *cobra.Command, c *client.Client) error {
	if o.change.Move == "" {
		return nil
	}
	v, err := exit.Within(cmd.Context(), c.Voters)
	if err != nil || !lacksMajority(&v) {
		exit.Ignored(cmd, "unless a cluster made by conch init lacks its majority", "yes")
		return nil //nolint:nilerr // The change reports what is wrong.
	}
	if o.change.Vouch = true; o.change.DryRun {
		exit.Ignored(cmd, "with --dry-run", "yes")
		return nil
	}
	risk := risksOfVouching(&v, o.change.Move, o.change.Addr)
	if !o.yes { // Nobody is asked about a change that would be refused.
		trial := o.change
		trial.DryRun = true
		if _, err := c.ChangeVoters(cmd.Context(), trial, o.request, nil); err != nil {
			return changeFailed(cmd, c, err)
		}
	}
	return confirm(cmd, risk, o.yes, exit.False)
}

// lacksMajority reports whether a member of a cluster from conch init has links to too few voters. One
// that is only starting counts, unlike in Survives.
func lacksMajority(v *view.Voters) bool {
	lead := 0
	for _, m := range v.Members {
		if m.Voter && m.State == view.MemberUp {
			lead++
		} else if m.Voter {
			lead--
		}
	}
	return v.WantVoters > 0 && lead <= 0
}

// risksOfVouching describes what the operator has to be sure of.
func risksOfVouching(v *view.Voters, name, addr string) string {
	claim := fmt.Sprintf("the machine at %s is %s itself, and no copy or snapshot of it", addr, name)
	for _, m := range v.Members {
		if m.Name == v.Peer && m.Name != name && m.ConfiguredAddr != "" {
			claim += fmt.Sprintf(", and that the same is true of %s at %s", m.Name, m.Addr)
		}
	}
	return fmt.Sprintf("%s has no majority, so it cannot tell a move from a copy. Make sure that %s. "+
		"To run a copy on purpose, as in staging, stop its peer and use conch voters recover instead, which makes it a separate cluster. "+
		"If you go on while an original still runs somewhere, the cluster splits for good, and a lock can have two holders.", v.Peer, claim)
}
