package relay_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// fetchers are voters whose messages are delivered link by link. A link is named by its two ends: "ab"
// leads from a to b. What a voter stores is on disk at once.
type fetchers struct {
	peers map[algo.PeerName]*relay.Process
	disks map[algo.PeerName]map[string]bool // the locks that have a memo
	links map[string][]algo.Input
	clock algo.Time
	now   algo.Instant
}

// newFetchers starts the voters a to e, each with what a function adds to its setup. They have met,
// and none abstains any longer.
func newFetchers(complete func(*algo.Setup)) *fetchers {
	f := &fetchers{
		peers: make(map[algo.PeerName]*relay.Process), disks: make(map[algo.PeerName]map[string]bool),
		links: make(map[string][]algo.Input), now: algo.Instant(100 * ttl),
	}
	names := []algo.PeerName{"a", "b", "c", "d", "e"}
	for i, name := range names {
		s := algo.Setup{Self: name, Incarnation: 1, Others: slices.Concat(names[:i], names[i+1:]), Voters: names, TTL: ttl, Linger: ttl / 4, Now: f.now, Floor: 10}
		complete(&s)
		s.Kept, s.Crashed = !s.Blank, s.Blank
		f.peers[name], f.disks[name] = relay.New(s).(*relay.Process), make(map[string]bool)
		for _, m := range s.Memos {
			f.disks[name][m.Lock] = true
		}
		for _, other := range s.Others {
			f.step(name, algo.Input{Kind: algo.Contact, From: other, Incarnation: 1})
		}
	}
	f.now = f.now.Add(2 * ttl)
	for _, name := range names {
		f.step(name, algo.Input{Kind: algo.Tick})
	}
	return f
}

func (f *fetchers) step(at algo.PeerName, in algo.Input) {
	f.clock += 10
	in.Time, in.Now = f.clock, f.now
	var stores []algo.Output
	for _, o := range f.peers[at].Step(in, nil) {
		switch o.Kind {
		case algo.Send:
			link := string(at + o.To)
			f.links[link] = append(f.links[link], algo.Input{Kind: algo.Receive, Lock: o.Lock, From: at, Message: o.Message})
		case algo.Store:
			stores = append(stores, o)
		}
	}
	for _, o := range stores {
		if o.Memo == nil {
			o.Memo = new(algo.Memo)
		}
		f.disks[at][o.Lock] = true
		f.step(at, algo.Input{Kind: algo.Stored, Lock: o.Lock, Memo: o.Memo})
	}
}

// deliver delivers one message between two voters, and reports whether there was one.
func (f *fetchers) deliver(pair string) bool {
	for _, link := range []string{pair, pair[1:] + pair[:1]} {
		if queue := f.links[link]; len(queue) > 0 {
			f.links[link] = queue[1:]
			f.step(algo.PeerName(link[1:]), queue[0])
			return true
		}
	}
	return false
}

// drain delivers all messages between pairs of voters.
func (f *fetchers) drain(pairs ...string) {
	for slices.ContainsFunc(pairs, f.deliver) {
	}
}

// twoPages returns more memos than fit into one message.
func twoPages(prefix string) (list []algo.LockMemo) {
	text := strings.Repeat("m", 16<<10)
	for i := range 100 {
		list = append(list, algo.LockMemo{Lock: fmt.Sprintf("%s%03d", prefix, i), Memo: algo.Memo{Number: 1, Text: text}})
	}
	return list
}

// A majority has confirmed the memos k000 to k099, but only c still has them. a fetches while its link to c
// is slow, and b recovers from c after any number of the messages between a and b. a may count b only
// for pages that b has sent after that.
func TestIgnoresPagesFromBeforeRecovery(t *testing.T) {
	rare, common := twoPages("k"), twoPages("p")
	version1 := &algo.Configuration{Version: 1, TTL: ttl, Before: ttl}
	for _, name := range []algo.PeerName{"a", "b", "c", "d", "e"} {
		version1.Members = append(version1.Members, algo.Member{Name: name, Votes: true})
	}
	for name, c := range map[string]struct {
		a, b    algo.Setup
		answers []string // the links on which a has its answers early
	}{
		"a and b have lost their disks": {algo.Setup{Blank: true}, algo.Setup{Blank: true}, []string{"ad", "ae"}},
		"a is new and b is damaged":     {algo.Setup{Blank: true, Configuration: version1}, algo.Setup{Blank: true, Damaged: true}, []string{"ad"}},
		"a is damaged and b is new":     {algo.Setup{Blank: true, Damaged: true, Configuration: version1}, algo.Setup{Blank: true}, []string{"ad", "ae"}},
	} {
		t.Run(name, func(t *testing.T) {
			for early, more := 0, true; more; early++ {
				f := newFetchers(func(s *algo.Setup) {
					s.Configuration, s.Memos = c.a.Configuration, common
					switch s.Self {
					case "a":
						s.Blank, s.Damaged, s.Memos = c.a.Blank, c.a.Damaged, nil
					case "b":
						s.Blank, s.Damaged = c.b.Blank, c.b.Damaged
					case "c":
						s.Memos = slices.Concat(rare, common)
					}
				})
				f.drain(c.answers...)
				for range early {
					more = f.deliver("ab")
				}
				f.drain("bc", "bd", "be")
				for f.peers["a"].Stock().Blank {
					if !f.deliver("ab") {
						t.Fatalf("b recovers after %d messages: a stays blank", early)
					}
				}
				if i := slices.IndexFunc(rare, func(m algo.LockMemo) bool { return !f.disks["a"][m.Lock] }); i >= 0 {
					t.Errorf("b recovers after %d messages: a is no longer blank, but lacks %s", early, rare[i].Lock)
				}
			}
		})
	}
}
