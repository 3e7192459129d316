package relay

import (
	"cmp"
	"slices"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

const (
	// memosMax bounds the memos that a voter keeps, in bytes, with memoSize for each.
	memosMax = 64 << 20
	memoSize = 100
	// pageMax bounds the memos of one message, in bytes. One that is larger has a message
	// to itself.
	pageMax = 1 << 20
)

// memos are the memos that a voter has on disk, sorted by lock.
type memos struct {
	list []algo.LockMemo
	size int
}

func (m *memos) find(lock string) (int, bool) {
	return slices.BinarySearchFunc(m.list, lock, func(e algo.LockMemo, lock string) int { return cmp.Compare(e.Lock, lock) })
}

// get returns the memo of a lock, with the number 0 if there is none.
func (m *memos) get(lock string) algo.Memo {
	if len(m.list) == 0 {
		return algo.Memo{}
	}
	if i, found := m.find(lock); found {
		return m.list[i].Memo
	}
	return algo.Memo{}
}

// put keeps a memo if it is newer than the one that is there.
func (m *memos) put(lock string, memo algo.Memo) {
	i, found := m.find(lock)
	switch {
	case !found:
		m.list = slices.Insert(m.list, i, algo.LockMemo{Lock: lock, Memo: memo})
		m.size += memoSize + len(lock) + len(memo.Text)
	case memo.Number > m.list[i].Number:
		m.size += len(memo.Text) - len(m.list[i].Text)
		m.list[i].Memo = memo
	}
}

// fits reports whether there is room for a text. There always is for one that is no
// longer than the present one, so a memo can be removed.
func (m *memos) fits(lock, text string) bool {
	grows := memoSize + len(lock) + len(text)
	if i, found := m.find(lock); found {
		grows = len(text) - len(m.list[i].Text)
	}
	return grows <= 0 || m.size+grows <= memosMax
}

// page returns the first memos that a query selects, as many as fit into a message.
func (m *memos) page(q algo.Query) msg.Memos {
	i, found := m.find(max(q.After, q.Prefix))
	if found && q.After >= q.Prefix {
		i++
	}
	selects := func(at int) bool {
		return at < len(m.list) && strings.HasPrefix(m.list[at].Lock, q.Prefix) && (!q.Exact || m.list[at].Lock == q.Prefix)
	}
	end, size := i, 0
	for selects(end) && (end == i || size < pageMax) {
		size += memoSize + len(m.list[end].Lock) + len(m.list[end].Text)
		end++
	}
	return msg.Memos{List: slices.Clone(m.list[i:end]), More: selects(end)}
}

// List implements algo.Rememberer.
func (p *Process) List(q algo.Query) algo.Page {
	if !p.site.Votes {
		return algo.Page{Blank: true}
	}
	page := p.memos.page(q)
	for i := 0; q.Bare && i < len(page.List); i++ {
		page.List[i].Text = ""
	}
	return algo.Page{List: page.List, More: page.More, Blank: p.blank, Highest: p.Highest()}
}

// Covers implements algo.Rememberer. It counts as an owner does (rule 23), or as a blank voter does
// if all voters have answered (rule 25). A voter that has lost its vote with its disk never counts.
func (p *Process) Covers(pages map[algo.PeerName]algo.Page) bool {
	answered := func(v int) bool {
		_, listed := pages[p.site.Names[v]]
		return listed && !p.site.Peers[v].Voteless
	}
	knows := func(v int) bool { return answered(v) && !pages[p.site.Names[v]].Blank }
	return p.site.Informed(knows) || p.site.Voters.All(answered)
}

// Confirms implements algo.Rememberer (rule 21).
func (p *Process) Confirms(peers []algo.PeerName) bool {
	return p.site.Voters.Majority(func(v int) bool { return slices.Contains(peers, p.site.Names[v]) })
}

// source is what a blank voter has got from another voter.
type source struct {
	// suspect means that the link may carry a memo that others have erased (rule V12).
	suspect bool
	probed  uint64 // the latest round in which the other peer has answered a PROBE (rule 52)

	asked bool
	said  sourceKind
	owed  bool // the other one is blank, too, and waits until this voter is not
}

type sourceKind uint8

const (
	silent sourceKind = iota
	blank
	whole
)

// recovery is what a voter does about memos that its disk may lack (rule 25).
type recovery struct {
	behind  bool // its disk may be an older copy, and some other voter has yet to send its memos
	blank   bool // it may have had more memos than it has
	damaged bool // See algo.Setup.Damaged.
	doubts  bool // See algo.Setup.Doubts.
	asks    bool // it has begun to ask the other voters
	again   bool // it asks a second time those that are blank, too
	ends    bool // it is about to have all that there is
}

// recovers reports whether this peer is blank and may have lost memos. From version 1 on, a blank
// voter is new unless its disk was damaged (rule V10).
func (p *Process) recovers() bool { return p.blank && (p.site.Config == nil || p.damaged) }

// fetch asks the other voters for their memos, if what was on this voter's disk is lost
// (rule 25). It begins when no lease can rest any longer on what was there.
func (p *Process) fetch() {
	p.catchUp()
	if !p.recovers() {
		p.copyMemos()
		return
	}
	if !p.site.Votes || p.site.Stopped || p.ends || p.site.Now < p.abstains {
		return
	}
	p.asks = true
	if p.doubts {
		return
	}
	p.askForMemos(whyFetches)
	enough := p.site.Informed(func(v int) bool { return p.sources[v].said == whole })
	answered := p.site.Voters.All(func(v int) bool { return v == p.site.Me || p.sources[v].said != silent })
	switch {
	case enough || answered && p.again:
		p.ends = true
		p.promise(p.unknown) // The next incarnation is not blank, and skips nothing by itself.
		p.site.Out = append(p.site.Out, algo.Output{Kind: algo.Store})
	case answered:
		p.again = true
		for _, v := range p.site.Voters { // all those that were blank have to be so at one moment
			if o := &p.sources[v]; o.said == blank {
				o.said, o.asked = silent, false
			}
		}
		p.fetch()
	}
}

// catchUp fetches the memos of all other voters after a start (rule 25). The voter cannot tell
// whether its disk was rolled back, and then any one of them may have the only other copy. It
// answers from its own disk meanwhile, so a voter that is down delays nothing.
func (p *Process) catchUp() {
	if !p.behind || p.site.Stopped {
		return
	}
	p.askForMemos(whyCatchesUp)
	p.behind = !p.site.Voters.All(func(v int) bool { return v == p.site.Me || p.site.Peers[v].Forgets || p.sources[v].said != silent })
}

// askForMemos sends FETCH to the other voters, once on each link and in each version.
func (p *Process) askForMemos(why algo.Reason) {
	for _, v := range p.site.Voters {
		if o := &p.site.Peers[v]; v != p.site.Me && o.Incarnation != 0 && p.site.Agrees(v) && !o.Forgets && !p.sources[v].asked {
			p.sources[v].asked = true
			p.site.Tell(v, msg.Fetch{}, why)
		}
	}
}

// receiveFetch answers with the memos that this voter has on disk.
func (p *Process) receiveFetch(from int, m msg.Fetch) {
	if !p.site.Votes || p.doubts {
		return
	}
	page := p.memos.page(algo.Query{After: m.After})
	page.Blank = p.blank
	p.sources[from].owed = p.blank && p.site.Config == nil
	p.site.Tell(from, page, whyFetched)
}

// receiveMemos stores what another voter has.
func (p *Process) receiveMemos(from int, m msg.Memos) {
	o := &p.sources[from]
	if wanted := p.behind || p.copies() || p.recovers(); !wanted || p.site.Stopped || !p.site.Voters.Contains(from) {
		return
	}
	for i := range m.List {
		if e := &m.List[i]; e.Number > p.memos.get(e.Lock).Number {
			p.site.Out = append(p.site.Out, algo.Output{Kind: algo.Store, Lock: e.Lock, Memo: &e.Memo})
		}
	}
	switch {
	case m.More && len(m.List) > 0:
		p.site.Tell(from, msg.Fetch{After: m.List[len(m.List)-1].Lock}, whyFetches)
	case m.Blank:
		o.said = blank
	default:
		o.said = whole
	}
}

// stored takes note that a memo is on disk, or erased or, without a lock, that all of them are.
func (p *Process) stored(in algo.Input) {
	if p.wipes {
		p.wiped(in)
		return
	}
	if in.Lock != "" && in.Memo.Erase {
		p.forgetMemo(in.Lock, in.Memo.Number)
		return
	}
	if in.Lock != "" {
		p.memos.put(in.Lock, *in.Memo)
		p.lock(in.Lock).step(in)
		return
	}
	if p.site.Config != nil {
		p.copied()
	}
	p.blank, p.damaged, p.ends = false, false, false
	for _, l := range p.sorted() {
		l.step(algo.Input{Kind: algo.Stored})
	}
	for i := range p.site.Peers {
		if o := &p.sources[i]; o.owed && p.site.Peers[i].Incarnation != 0 {
			o.owed = false
			p.site.Tell(i, p.memos.page(algo.Query{}), whyFetched)
		}
	}
}
