package voters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/view"
)

// linkTime is how long the members get to connect after an operator has vouched for an address.
const linkTime = 10 * time.Second

// Moves is what a peer knows about addresses that the configuration does not have.
type Moves struct {
	// To has the new addresses from which members have called lately. The entry of this peer is
	// its own new address, or "" if the machine has lost the one at which the peer listens.
	To map[algo.PeerName]string
	// Copies lists those of the callers that were seen to be copies.
	Copies []algo.PeerName
	// Stayed says which voters answer at their recorded addresses. It is set if this peer has a new one.
	Stayed map[algo.PeerName]bool
}

// Mover knows of addresses that the configuration does not have yet.
type Mover interface {
	Moved() Moves
	// Place returns a configuration with the new address of this peer, if it has one. Amend adds that to
	// each version, so that no invitation or credential gets the old one.
	Place(c algo.Configuration) algo.Configuration
	// Vouch checks that a member answers at a new address, and that no copy of it is in sight. Tell then
	// makes all members within reach dial there.
	Vouch(ctx context.Context, name algo.PeerName, addr string) (tell func(), err error)
}

// vouches reports whether a change has to rest on the operator's word.
func (c *Cluster) vouches(change Change) bool {
	s := c.Survey()
	return change.Vouch && c.Mover != nil && s.survives(s.Configuration) < 0
}

// vouch is Change for a new address at a peer without a majority. It records the address once the
// members that dial there are a majority.
func (c *Cluster) vouch(ctx context.Context, change Change, by audit.Author, progress func(view.Step)) (view.Voters, error) {
	s, name := c.Survey(), algo.PeerName(change.Move)
	tell, err := c.Mover.Vouch(ctx, name, change.Addr)
	if err != nil {
		return view.Voters{}, err
	}
	step := view.Step{
		Action: view.StepAddress, Peer: change.Move, Text: fmt.Sprintf("%s moves to %s", name, change.Addr), State: view.StepPlanned,
		Version: s.Version + 1, WaitsFor: fmt.Sprintf("a majority, with %s at %s", name, change.Addr),
	}
	if change.DryRun {
		progress(step)
		return s.View(), c.Node.Err()
	}
	if err := c.Audit.Change(audit.Requested, entryOf(s.Configuration, fmt.Sprintf("without a majority, %s is dialed at %s", name, change.Addr), by)); err != nil {
		return view.Voters{}, refuse("%v", err)
	}
	tell()
	step.State = view.StepWaiting
	progress(step)
	if err := c.awaitMajority(ctx); errors.Is(err, errLate) {
		return view.Voters{}, refuse("the members within reach now dial %s at %s, but %s. Start the other voters or, if they have moved, repeat the command for them. "+
			"A member that has seen a copy needs the command on its own machine",
			name, change.Addr, c.Survey().shortage())
	} else if err != nil {
		return view.Voters{}, err
	}
	told := false
	v, err := c.follow(ctx, change.Wait, func(s Survey) ([]Step, error) { return Plan(s, change) }, by, func(step view.Step) {
		told = told || step.State == view.StepDone && step.Action == view.StepAddress
		progress(step)
	})
	if err == nil && !told { // The member has recorded the address itself.
		step.State, step.WaitsFor, step.Version = view.StepDone, "", v.Version
		progress(step)
	}
	return v, err
}

func (c *Cluster) awaitMajority(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, linkTime, errLate)
	defer cancel()
	return c.await(ctx, func(s *Survey) bool { return s.survives(s.Configuration) >= 0 })
}

// moveWarnings says who is at an address that the configuration does not have, and what to do about it.
func (s *Survey) moveWarnings() (warnings []view.Problem) {
	majority := s.survives(s.Configuration) >= 0
	for _, m := range s.Members {
		addr, moved := s.Moved.To[m.Name]
		p, command := s.Peers[m.Name], fmt.Sprintf("conch voters address %s=%s", m.Name, addr)
		kind, text := view.ProblemNewAddress, ""
		switch self := m.Name == s.Self; {
		case !moved || addr == m.Addr || p.Up && addr == p.Addr && (!self || majority):
			continue
		case addr == "":
			text = fmt.Sprintf("this machine no longer has the address %s: if it does not come back, restart the peer", cmp.Or(p.Addr, m.Addr))
		case self:
			text = fmt.Sprintf("the others look for %s at %s, but this machine is at %s. %s", m.Name, m.Addr, addr, s.wayBack(command))
		case p.Up:
			kind, text = view.ProblemCopy, fmt.Sprintf("%s runs at %s, and a copy of it has called from %s: stop the copy, and empty its directory", m.Name, p.Addr, addr)
		case slices.Contains(s.Moved.Copies, m.Name):
			kind, text = view.ProblemCopy, fmt.Sprintf("a copy of %s has called from %s: stop the copy, and empty its directory", m.Name, addr)
		case majority:
			text = fmt.Sprintf("%s has called from the new address %s, and is about to join again there", m.Name, addr)
		default:
			text = fmt.Sprintf("%s calls from the new address %s. If that is the machine itself, and not a copy of it, run %s", m.Name, addr, command)
		}
		warnings = append(warnings, problem(kind, m.Name, "%s", text))
	}
	return warnings
}

// wayBack advises a peer that has a new address. The command that confirms only this address works if
// the voters that have stayed complete a majority.
func (s *Survey) wayBack(command string) string {
	silent := slices.DeleteFunc(s.Voters(), func(name algo.PeerName) bool { return name == s.Self || s.Moved.Stayed[name] || s.Peers[name].Up })
	if 2*len(silent) < len(s.Voters()) {
		return "Unless it is a copy, run " + command
	}
	return fmt.Sprintf("Too few voters answer, so start those that are down. If %[1]s has moved too, and neither machine is a copy, "+
		"run conch voters address %[1]s=HOST:PORT here, with the new address of %[1]s", silent[0])
}
