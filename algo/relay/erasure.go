package relay

import (
	"math"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// An empty memo stands in for a removed one, so that no older memo comes back (rule 24). This file
// lets it go for good (rules 50 to 52). TestErasureModel explores these rules, and shows what happens
// without each of them.

// erasures is a voter's part in letting empty memos go.
type erasures struct {
	doomed []doomed   // in the order of their times
	erased algo.Token // the highest number of a memo that this incarnation has erased
	round  uint64     // It starts at 1, and grows with each erasure.
}

// doomed is an empty memo that is erased at a certain time.
type doomed struct {
	lock   string
	number algo.Token
	due    algo.Instant
}

func isEmpty(m algo.Memo) bool { return m.Number > 0 && m.Text == "" }

// mayDrop reports whether this owner's memo is an empty one that all voters could erase.
func (o *owner) mayDrop() bool {
	return isEmpty(o.memo.value) && o.site.Voters.All(func(v int) bool { return o.site.Reaches(v) && !o.site.Peers[v].NoDrops })
}

// read asks for the memo. An empty one goes to all voters again, since one of them may have been
// absent when it was written (rule 50).
func (o *owner) read() {
	if o.memo.state == confirmed && o.memo.draft == nil && o.mayDrop() {
		o.memo.set(version{o.memo.value, unconfirmed})
	}
	o.memo.read(o.support)
}

// remind sends an empty memo to all voters once more before the term ends, and keeps the token for
// their answers (rule 50). One of them may have missed it, or an earlier holder has left without
// DROP. It reports whether it has done so.
func (o *owner) remind() bool {
	if o.reminded || o.site.Stopped || !o.mayDrop() {
		return false
	}
	o.reminded, o.rest = true, o.site.Now.Add(o.site.Retry())
	o.memo.set(version{o.memo.value, unconfirmed})
	o.askVoters()
	return true
}

// hearKept counts a voter that has the empty memo, and sends DROP once all have it (rule 50). A word
// counts only for the support that came with it: after that, the voter may have lost its disk.
func (o *owner) hearKept(from int, m *msg.Recall) {
	number := o.memo.value.Number
	if s := &o.support[from]; m != nil && m.Kind == msg.Kept && m.Number == number && isEmpty(o.memo.value) {
		s.kept, s.vouched = number, s.deadline
	} else if m != nil {
		s.kept = 0
	}
	has := func(v int) bool { return o.support[v].kept == number && o.support[v].vouched > o.site.Now }
	if o.memo.state != confirmed || !o.mayDrop() || !o.site.Voters.All(has) {
		return
	}
	o.memo.set(version{})
	for _, v := range o.site.Voters {
		o.site.Upkeep(v, msg.Drop{Number: number}, whyDrop)
	}
}

// receiveDrop begins the wait for earlier carriers, which may believe in their holds for another TTL
// (rule 51).
func (v *voter) receiveDrop(m msg.Drop) {
	if v.site.Votes && v.memos.get(v.site.Name) == (algo.Memo{Number: m.Number}) && m.Number > 0 {
		due := v.site.Now.Add(v.site.Longest() + v.site.Slack(v.site.Longest()))
		due = due.Add(v.site.TTL - algo.Duration(due)%v.site.TTL) // Erasures come in batches, so PROBEs get through between them.
		v.doomed = append(v.doomed, doomed{v.site.Name, m.Number, due})
	}
}

// erase erases the memos whose time has come (rule 51). Older memos may still be on their way to a voter
// that fetches, and a peer of an earlier version answers no PROBE.
func (p *Process) erase() {
	for len(p.doomed) > 0 && p.doomed[0].due <= p.site.Now {
		d := p.doomed[0]
		p.doomed = p.doomed[1:]
		if !p.blank && !p.behind && !p.copies() && !p.site.Stopped && !slices.ContainsFunc(p.site.Peers, func(o site.Peer) bool { return o.NoDrops }) {
			p.site.Out = append(p.site.Out, algo.Output{Kind: algo.Store, Lock: d.lock, Memo: &algo.Memo{Number: d.number, Erase: true}})
		}
	}
}

// forgetMemo takes note that an empty memo is gone from the disk, unless a newer one has replaced it.
func (p *Process) forgetMemo(lock string, number algo.Token) {
	if i, found := p.memos.find(lock); found && p.memos.list[i].Number == number {
		p.memos.size -= memoSize + len(lock)
		p.memos.list = slices.Delete(p.memos.list, i, i+1)
		p.erased, p.round = max(p.erased, number), p.round+1
	}
}

// trusts reports whether the memo of a RENEW is surely none that an erased one had replaced. If not, it
// probes the link, and the sender repeats the memo (rule 52).
func (v *voter) trusts(from int, m msg.Renew) bool {
	doubt := v.erased
	if m.Ticket != nil { // A voter that has lost its disk has not waited for earlier carriers.
		doubt = max(doubt, v.unknown)
	}
	if v.sources[from].suspect { // rule V12
		doubt = math.MaxUint64
	}
	switch o := &v.site.Peers[from]; {
	case m.Memo == nil || m.Memo.Kind == msg.Unknown:
	case v.isNew(): // rule V12
		return false
	case m.Memo.Number >= doubt || v.memos.get(v.site.Name).Number > 0:
	case from != v.site.Me && v.sources[from].probed != v.round && !o.NoDrops:
		v.site.Tell(from, msg.Probe{Round: v.round}, whyProbe)
		return false
	}
	return true
}

// receiveProbe answers a PROBE, or takes note of the answer.
func (p *Process) receiveProbe(from int, m msg.Probe) {
	if m.Echo {
		p.sources[from].probed = m.Round
		p.sources[from].suspect = p.sources[from].suspect && m.Round != p.round
	} else {
		p.site.Tell(from, msg.Probe{Round: m.Round, Echo: true}, whyEcho)
	}
}
