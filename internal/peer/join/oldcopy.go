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
const recoverAll = "stop all peers, and run conch voters recover with the directories of all voters. See docs/repair/disks.md"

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

// awaitVoters returns the obstacle of an old copy that no member can admit. The cluster may be healthy even
// so, if it was recovered, or if its members have got other keys or addresses since the copy was made.
func (m *mover) awaitVoters(own algo.Member) error {
	const cutOff = "If conch status shows a majority on another machine and this peer keeps waiting, stop this peer, " + startAgain

	voters := m.known.Voters()
	others := slices.DeleteFunc(slices.Clone(voters), func(name algo.PeerName) bool { return name == own.Name })
	needed := len(voters)/2 + 1
	if len(others) < needed {
		return obstacle(fmt.Sprintf("there are too few voters besides %s to admit it. %s. If no machine has a majority, %s", own.Name, cutOff, recoverAll))
	}
	return obstacle(fmt.Sprintf("that needs %d of the voters besides %s, which are %s. Start those that are down, and check the network. %s. "+
		"If no machine has a majority, because too many voters are lost for good or are old copies too, %s",
		needed, own.Name, algo.JoinNames(others), cutOff, recoverAll))
}

// awaitRecords returns the obstacle of an old copy whose admission waits until the voters have copied their
// records. If a voter with damaged records needs those of the old copy, neither wait ends.
func awaitRecords(at algo.Member, r reply) error {
	return obstacle(fmt.Sprintf("%s: %s. Do not empty this directory. If all other voters run and the copy never ends, "+
		"the records of one of them are damaged: %s", at.Addr, r.Later, recoverAll))
}

// IsOldCopy implements Disk.
func (d Directory) IsOldCopy() (bool, error) { return state.IsOldCopy(string(d)) }
