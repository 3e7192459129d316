package memostore

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/sys/statedir"
	"github.com/conchlock/conch/view"
)

// This file says what is wrong with a store, in a status and in the log.

// nearlyFull is the percentage of its limit from which a store is nearly full.
const nearlyFull = 80

// Status describes the memos that this peer keeps. If it keeps none, only Failing can be set.
func (st Store) Status() view.Store {
	st.s.env.Turn.Lock()
	defer st.s.env.Turn.Unlock()
	return st.s.Status()
}

// Volatile reports whether this peer is a voter that keeps its memos only in memory.
func (st Store) Volatile() bool { return st.s.cfg.Volatile && st.Status().Limit > 0 }

// Status is Store.Status during a turn.
func (s *State) Status() view.Store {
	if s.env.Leaser == nil {
		return view.Store{}
	}

	stock := s.env.Leaser.Stock()
	status := view.Store{Used: int64(stock.Used), Limit: int64(stock.Limit), Blank: stock.Blank, Failing: s.Fault() != nil, DiskLow: s.diskLow}
	status.WarningKind, status.Warning = s.warning(status, stock)
	return status
}

// warning describes the worst fault of the store, if there is one.
func (s *State) warning(status view.Store, stock algo.Stock) (view.ProblemKind, string) {
	isVoter, missing := status.Limit > 0, s.awaitedVoter(stock)
	switch {
	case status.Failing && !isVoter: // Warnings are shown as those of a voter.
	case s.RestartLosesState() && isVoter: // It comes first, because the other repairs may stop the peer.
		return view.ProblemStateDeleted, s.rescueAdvice()
	case status.Failing:
		return view.ProblemDiskFailing, fmt.Sprintf("it cannot store notes and job records: %.130s", withoutPath(s.Fault()))
	case s.cfg.Doubt != nil:
		return view.ProblemStoreBlank, "notes and jobs do not work, because former voters may have records that it lacks: start those again, or stop it and remove its state.db to accept the loss"
	case stock.Damaged:
		return view.ProblemStoreDamaged, "some notes or job records were damaged on its disk, and it has yet to fetch them: keep all other voters running, and check the disk"
	case missing != "":
		return view.ProblemStoreBlank, fmt.Sprintf("its store is empty, so notes and jobs wait for voter %s: start it, with a new directory if its own is lost", missing)
	case s.probeErr != nil && isVoter:
		return view.ProblemStateMoved, "its state directory was renamed: restart the peer with the new path. Never start it with a copy"
	case status.DiskLow:
		return view.ProblemDiskLow, fmt.Sprintf("its disk has less than %d MiB left; when it is full, notes and jobs fail", lowDisk>>20)
	case isVoter && status.Used*100 >= status.Limit*nearlyFull:
		return view.ProblemStoreFull, fillingWarning(stock)
	case status.Used > 0 && s.cfg.Volatile:
		return view.ProblemStoreVolatile, "it has no state directory, so it keeps notes and job records only in memory, and a job may run again after a restart: start it with --dir"
	}
	return "", ""
}

// awaitedVoter returns a voter that is down while this one, which is blank, asks the others
// for their memos. It returns "" if there is none.
func (s *State) awaitedVoter(stock algo.Stock) algo.PeerName {
	if !stock.Blank || s.peers.Abstains(s.node.Now()) > 0 {
		return ""
	}

	for _, voter := range s.agreement.Voters() {
		if _, down := s.peers.Down(voter); down {
			return voter
		}
	}
	return ""
}

// rescueAdvice says how to keep the records of a voter whose restart would lose them. A copy lacks all
// that was stored since it was made, so a job could run twice with it.
func (s *State) rescueAdvice() string {
	const deleted = "its state file was moved or deleted: do not stop this peer yet, and never start it with the moved file, which is an outdated copy. "
	switch {
	case errors.Is(s.probeErr, statedir.ErrReplaced):
		return "the path of its state file leads to an outdated copy: do not stop this peer yet. Put the original directory back at that path"
	case len(s.agreement.Voters()) == 1:
		return deleted + "Stop all jobs, let reservations end, and run conch backup FILE. " +
			"Then stop all peers, run conch init with an empty directory, and run conch restore FILE before any job starts. " +
			"Members and clients need new invitations"
	}
	return deleted + fmt.Sprintf("Start any voter that is down, and let the jobs on %[1]s end. Run conch remove %[1]s on another member. "+
		"Then stop the peer, and let it join again with an empty directory. Repair one machine at a time", s.env.Setup.Self)
}

// fillingWarning is the warning of a store that is nearly full, or full.
func fillingWarning(stock algo.Stock) string {
	used, limit := int64(stock.Used), int64(stock.Limit)
	return fmt.Sprintf("notes and job records take %d%% of its store, and new ones fail at 100%%: remove old ones with conch prune --notes, --jobs or --released%s%q",
		(used*100+limit/2)/limit, heaviestMark, stock.Heaviest)
}

// heaviestMark precedes the only part of a warning that comes from the names of locks. Peers pass
// warnings on as text, so it never changes.
const heaviestMark = "; the prefix that takes the most room is "

// WithoutNames returns the warning of a store, of any peer, for a reader who may not see all locks.
func WithoutNames(warning string) string {
	warning, _, _ = strings.Cut(warning, heaviestMark)
	return warning
}

// withoutPath leaves out the name of the file, which is of no use on other machines.
func withoutPath(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return failed.Err
	}
	return err
}

// trouble is what is wrong with a store. The log tells when it changes.
type trouble struct {
	warning view.ProblemKind
	failing bool
}

// logTrouble tells the log and those who watch when the trouble with the store has changed.
func (s *State) logTrouble() {
	status := s.Status()
	now := trouble{status.WarningKind, status.Failing}
	if now == s.logged || s.node.Err() != nil {
		return
	}
	s.logged = now

	switch {
	case now == trouble{}:
		s.env.Logger.Info("the store of this peer is in order again")
	case now.failing && now.warning != view.ProblemStateDeleted:
		s.env.Logger.Warn("what locks remember cannot be stored here", "error", s.Fault())
	default:
		s.env.Logger.Warn("this voter: " + status.Warning)
	}

	// The peer's presence and the views of all locks show the trouble.
	s.peers.Notify()
	s.node.NotifyViews()
}
