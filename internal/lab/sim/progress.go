package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
)

// overdue judges a caller that has waited for as long as the second act allows. Its only
// excuse is that it has no majority.
func (d *driver) overdue(c int) {
	i, a := c/len(d.net.locks), &d.callers[c]
	if !d.hasMajority(i) {
		d.call(c)
		return
	}
	d.blame(i, fmt.Sprintf("has waited for the last %v, at most %v are allowed; %s",
		time.Duration(d.net.passed-a.since), time.Duration(a.bound), d.net.waiters()))
}

// blame ends the run because peer i makes no progress.
func (d *driver) blame(i int, how string) {
	format := "for %v nothing has gone wrong, and %s %s"
	if d.partitioned() {
		format = "for %v the partition has not changed, and %s, which has a majority, %s"
	}
	d.net.broken = fmt.Errorf(format, time.Duration(d.net.passed-d.begun), d.net.names[i], how)
}

// mustGetMemo reports whether a caller that enters now at peer i is owed the memo: it is
// connected to a majority of voters that know their memos, and a lease has passed since
// the links last changed.
func (d *driver) mustGetMemo(i int) bool {
	return d.plan == nil && d.net.Memos && d.net.isMember(i) && d.net.passed >= d.begun+d.net.versions.longest &&
		d.net.majority(func(v int) bool { return d.canTellMemo(v, i) })
}

// canTellMemo reports whether a voter knows its memos, and is connected to peer i.
func (d *driver) canTellMemo(voter, i int) bool {
	return d.connected(i, voter) && !d.net.peers[voter].blank
}

// awaitsMemo lets such a holder read the memo when its work is done, and reports whether
// it stays for the answer. The answer is due within the bound of any wait.
func (d *driver) awaitsMemo(c int) bool {
	i, l, a := c/len(d.net.locks), c%len(d.net.locks), &d.callers[c]
	switch {
	case a.read && d.net.peers[i].asks[l].reads:
		d.blame(i, "is inside and gets no answer about the memo")
	case a.read || !a.owed:
		return false
	default:
		a.read = true
		d.agenda.set(d.calling(c), d.net.passed+d.bound)
		d.do(Step{Op: Read, Peer: uint8(i), Lock: uint8(l)})
	}
	return true
}

// judgeReaders follows the outputs of peer i that decide whether its holders get the memo.
func (d *driver) judgeReaders(i int, o algo.Output) {
	switch {
	case o.Kind == algo.Send && o.Message.Kind() == "token":
		d.noteHandover(i, o)
	case o.Kind == algo.Shown || o.Kind == algo.Unsure:
		d.noteRead(i, o)
	}
}

// noteRead judges the answer to the read of a holder that is owed the memo, and lets the holder leave.
func (d *driver) noteRead(i int, o algo.Output) {
	c := i*len(d.net.locks) + slices.Index(d.net.locks, o.Lock)
	a := &d.callers[c]
	excused := a.handover.hold == o.Token && a.handover.excused
	switch {
	case !a.read: // it has asked in the first act
	case o.Kind == algo.Unsure && !excused:
		d.blame(i, "is inside and cannot tell the memo")
	default:
		d.agenda.set(d.calling(c), d.net.passed)
	}
}
