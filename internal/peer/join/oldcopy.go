package join

import (
	"context"
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/state"
)

// This file has the start of a member whose directory is marked as an old copy.
//
// The copy has forgotten records, tokens and promises about the voters, so it joins again as a machine
// does that has moved. Unlike such a machine, it never starts without being admitted. Its records stay
// until then: if the other voters never become a majority, a recovery may find the newest ones here.

// recoverAll is the way out if the other voters can never admit an old copy.
const recoverAll = "stop all peers, and run conch voters recover with the directories of all voters (see docs/repair/disks.md)"

// stay is round for a member that keeps its address.
func (m *mover) stay(ctx context.Context, own algo.Member) error {
	if !m.oldCopy {
		return nil
	}
	if m.reason == "" {
		m.reasons <- m.explainWait("it is asking the other members to admit it")
	}
	return m.rejoin(ctx, own)
}

// checkOldCopy fails if the directory has lost the mark while the mover has waited. A recovery has then
// made it that of another cluster, whose records the mover must not replace.
func (m *mover) checkOldCopy() error {
	if !m.oldCopy {
		return nil
	}
	switch marked, err := m.Disk.IsOldCopy(); {
	case err != nil:
		return refuse("Dir", "%v", err)
	case !marked:
		return fmt.Errorf("conch voters recover or another peer has changed the state directory of %s meanwhile: start the peer again", m.keys.Name)
	}
	return nil
}

// explainWait returns the reason that an operator sees for an obstacle.
func (m *mover) explainWait(obstacle string) string {
	if !m.oldCopy {
		return obstacle
	}
	return "the state directory is an old copy, so the peer has to join its cluster again: " + obstacle
}

// awaitVoters returns the obstacle of an old copy that no member can admit. The replies are the members'.
func (m *mover) awaitVoters(own algo.Member, replies []reply) error {
	voters := m.known.Voters()
	others := slices.DeleteFunc(slices.Clone(voters), func(name algo.PeerName) bool { return name == own.Name })
	needed := len(voters)/2 + 1

	text := fmt.Sprintf("that needs %d of the voters besides %s, which are %s. Start those that are down, and check the network. "+
		"If most voters were reverted to snapshots or are lost for good, keep this directory, %s", needed, own.Name, algo.JoinNames(others), recoverAll)
	if len(others) < needed {
		text = fmt.Sprintf("there are too few voters besides %s to admit it. Keep this directory, %s", own.Name, recoverAll)
	}

	// If no member answers, the cluster may be healthy with keys or addresses that the copy does not know.
	// Otherwise it has no majority, without which nobody can make an invitation.
	if !slices.ContainsFunc(replies, func(r reply) bool { return r.Version > 0 }) {
		text += ". But if only this machine was reverted, and conch status shows a majority on another machine, stop this peer, " + startAgain
	}
	return obstacle(text)
}

// errRecovered is the obstacle of an old copy whose cluster was recovered at another machine.
const errRecovered = obstacle("conch voters recover has made a new cluster without this peer. " +
	"Once conch status shows a majority on another machine, stop this peer, " + startAgain)

// explainRemoval returns the error of a mover that has learned that its key has ended.
func (m *mover) explainRemoval() error {
	err := errRemoved(m.keys.Name)
	if !m.oldCopy {
		return err
	}
	return fmt.Errorf("%w. If most voters were reverted to snapshots, do not ask for an invitation: keep this directory, %s", err, recoverAll)
}

// awaitRecords returns the obstacle of an old copy whose admission waits until the voters have copied their
// records. If a voter with damaged records needs those of the old copy, neither wait ends.
func awaitRecords(at algo.Member, r reply) error {
	return obstacle(fmt.Sprintf("%s: %s. Do not empty this directory. If all other voters run and the copy never ends, "+
		"the records of one of them are damaged: %s", at.Addr, r.Later, recoverAll))
}

// IsOldCopy implements Disk.
func (d Directory) IsOldCopy() (bool, error) { return state.IsOldCopy(string(d)) }
