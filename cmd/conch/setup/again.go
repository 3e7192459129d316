package setup

import (
	"cmp"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/sys/statedir"
)

// This file has what conch join does on a machine that has joined before.

// noteRemoval finds out whether a member was removed while it was off. It then joins like any removed machine.
func (s *setup) noteRemoval(cmd *cobra.Command, invitation invite.Invitation) error {
	if s.state.State != statedir.Member || s.running() {
		return nil
	}
	host := join.Machine()
	host.Disk = join.Directory(s.dir)
	_ = s.service.asItsUser(func() error { // The start of the peer reports what is wrong with the directory.
		return join.NoteRemoval(cmd.Context(), host, join.Options{Logger: slog.New(slog.DiscardHandler)}, invitation)
	})
	return s.inspect()
}

// checkCluster refuses to let a member that has lost its keys or its state change clusters unnoticed.
// conch leave says what that costs, and asks.
func (s *setup) checkCluster(invitation invite.Invitation) error {
	_, c, _ := join.Examine(s.dir) // If neither file names a CA, any cluster may be this member's.
	if ca := cmp.Or(c.CA, s.info.CA); ca == (algo.Key{}) || ca == invitation.CA || s.state.Local {
		return nil
	}
	return fmt.Errorf("nothing was changed: %s has the state of a member, and the invitation is from another cluster, or the CA has been replaced. "+
		"To join with it all the same, run %s --force first", s.dir, s.state.Command("leave"))
}

// joinAgain handles a machine that is a member already. An earlier conch join may have been
// interrupted before it started the peer.
func (s *setup) joinAgain(cmd *cobra.Command, invitation invite.Invitation) error {
	switch name := s.request.Given.Value("name"); {
	case s.info.CA != invitation.CA:
		return fmt.Errorf("%s, and the invitation is from another one, or the CA has been replaced. To change clusters, run %s first", s.alreadyMember(), s.state.Command("leave"))
	case name != "" && name != s.info.Name:
		return fmt.Errorf("%s. For a second peer on this machine, give it a state directory of its own with --dir", s.alreadyMember())
	}
	const already = "%s is already a member of this cluster, at %s."
	unfit := s.load(cmd) // A peer that runs does not mind what has become of its files.
	if s.running() {
		s.announce(cmd, already, s.info.Name, s.info.Addr)
		s.out.Printf("Its peer is running, so nothing was changed. If the peer cannot find the cluster, stop it and repeat this command.")
		return nil
	}
	if unfit != nil {
		return unfit
	}
	if err := s.enroll(cmd, s.join); err != nil {
		return err
	}
	s.announce(cmd, already, s.info.Name, s.info.Addr)
	return s.start(cmd)
}
