package setup

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/internal/sys/statedir"
)

const localHelp = "With --local, the cluster is for development and CI. It is ready at once, listens only on the\n" +
	"loopback and admits no machines, so its locks exclude only this machine's programs. Repeat the\n" +
	"command to start its peer again. With --admin and without --serve, every user of this machine can\n" +
	"read the metrics and the page."

// runLocal is conch init --local. On the member of a local cluster, it makes sure that the peer runs.
func (s *setup) runLocal(cmd *cobra.Command) error {
	exists := s.state.State == statedir.Member
	if err := s.mayBeLocal(cmd); err != nil {
		return err
	}
	s.note.Command += " --local"
	s.request.FoundsLocal = true
	// A cluster that exists warns about the flags that come too late, as for conch peer.
	s.request.Enrolls = !exists || settings.UnfinishedIn(s.dir).Is(s.note)
	if err := s.load(cmd); err != nil {
		return err
	}
	s.settings.Warn(cmd)
	if s.running() {
		if !exists {
			return fmt.Errorf("nothing was changed: a peer still runs on %s. Its programs may hold locks, so stop it, and repeat this command", s.dir)
		}
		s.announceLocal(cmd, "This machine's local cluster is already running, so nothing was changed.")
		return nil
	}
	if err := s.enroll(cmd, func(ctx context.Context) error {
		_, err := conch.Init(ctx, s.settings.Peer)
		return err
	}); err != nil {
		return err
	}
	if exists {
		s.announceLocal(cmd, "This machine already has a local cluster.")
	} else {
		s.announceLocal(cmd, "Created a local cluster.")
	}
	return s.start(cmd)
}

// mayBeLocal refuses a machine whose programs expect their locks to exclude other machines.
func (s *setup) mayBeLocal(cmd *cobra.Command) error {
	const instead = "For a local cluster beside it, choose another state directory with --dir"
	switch {
	case s.state.Local:
		return nil
	case s.state.State == statedir.Member:
		return fmt.Errorf("%s. If its peer is neither running nor starting, start it with %s. %s", s.alreadyMember(), s.state.Command("peer"), instead)
	case s.service == nil && !cmd.Flags().Changed("dir") && serviceIsMember():
		return fmt.Errorf("nothing was changed: the service conch makes this machine a member of a cluster; see conch status. %s", instead)
	}
	return s.mayFound(cmd)
}

// serviceIsMember reports whether the service has a cluster, as far as this user can tell.
func serviceIsMember() bool {
	d, _ := statedir.Seen(statedir.ServiceDir)
	return d.State == statedir.Member || inbound.Serves(statedir.ServiceSocket)
}

func (s *setup) announceLocal(cmd *cobra.Command, text string) {
	s.announce(cmd, "%s Its locks exclude only this machine's programs.", text)
}
