package sim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
)

// versions stands in for the agreement on configurations in a managed network. It gives each
// version one successor, and keeps the conditions of algo.Adopter. Peers adopt a version at any
// time, or skip it.
type versions struct {
	list    []*algo.Configuration // by version; empty unless the network is managed
	answers [maxPeers]readiness   // about the next version
	longest algo.Duration         // of all TTLs so far
}

// readiness is what a settled peer has answered.
type readiness struct {
	given   bool
	id      algo.MemberID
	highest algo.Token
}

// directory is what a peer's disk says about the configuration.
type directory struct {
	config *algo.Configuration // nil in version 0
	member algo.MemberID
	bound  algo.Duration // as in algo.Setup
}

func (d directory) version() uint64 {
	if d.config == nil {
		return 0
	}
	return d.config.Version
}

// The kinds of Change, in Step.Other. Each of them may change the TTL to Step.Time, too.
const (
	changeTTL     = iota // nothing else changes
	changeVote           // Peer gets a vote
	changeUnvote         // Peer loses its vote
	changeAdmit          // Peer becomes a member of a closed network
	changeDismiss        // Peer, which has no vote, is no member any more
)

var changeNames = [...]string{"ttl", "vote", "unvote", "admit", "dismiss"}

// beginVersions makes version 0, in which all peers of a closed network are members.
func (n *Network) beginVersions() {
	if n.versions.longest = n.TTL; !n.Managed {
		return
	}
	c := &algo.Configuration{TTL: n.TTL}
	for i, name := range n.names {
		if n.votes(i) || !n.Open {
			c.Members = append(c.Members, algo.Member{Name: name, Votes: n.votes(i)})
		}
	}
	n.versions.list = append(n.versions.list, c)
}

func (n *Network) latest() *algo.Configuration { return n.versions.list[len(n.versions.list)-1] }

// reopen gives a starting peer its directory. An empty one has a new ID, unless it is a founder's.
// The bound is lowered as early as it may be.
func (n *Network) reopen(i int, p, old *local, wiped bool, s *algo.Setup) {
	if !n.Managed {
		return
	}
	switch {
	case !wiped:
		if p.directory = old.directory; old.process.(algo.Adopter).Settles() <= s.Now {
			p.bound = 0
		}
	case old.incarnation > 0 || !n.votes(i):
		p.member, p.blank = algo.MemberID(p.incarnation), true
	default:
		p.blank = false
	}
	first := n.versions.list[0]
	s.Voters, s.Others, s.TTL = first.Voters(), nil, first.TTL
	for _, m := range first.Members {
		if m.Name != p.name {
			s.Others = append(s.Others, m.Name)
		}
	}
	s.Configuration, s.ID, s.Bound, s.Blank = p.config, p.member, p.bound, p.blank
}

// configOf returns the configuration of peer i.
func (n *Network) configOf(i int) *algo.Configuration { return n.versions.list[n.peers[i].version()] }

// admits reports whether a configuration allows a link to peer j.
func (n *Network) admits(c *algo.Configuration, j int) bool {
	_, member := c.Member(n.names[j])
	return member || n.Open
}

// knows reports whether peer i accepts a link to peer j.
func (n *Network) knows(i, j int) bool { return !n.Managed || n.admits(n.configOf(i), j) }

// takesForVoter reports whether peer j votes in the version of peer i.
func (n *Network) takesForVoter(i, j int) bool {
	if !n.Managed {
		return false
	}
	m, _ := n.configOf(i).Member(n.names[j])
	return m.Votes
}

// isMember reports whether peer i belongs to the latest version.
func (n *Network) isMember(i int) bool { return !n.Managed || n.admits(n.latest(), i) }

// casts reports whether peer i has a vote, and the directory that belongs to it.
func (n *Network) casts(i int) bool {
	if !n.Managed {
		return n.votes(i)
	}
	return n.latest().HasVote(n.names[i], n.peers[i].member)
}

// survives reports whether a majority of a configuration has its directories, if peer lost has not.
func (n *Network) survives(c *algo.Configuration, lost int) bool {
	count := 0
	for i, p := range n.peers {
		if i != lost && c.HasVote(p.name, p.member) {
			count++
		}
	}
	return count > len(c.Voters())/2
}

// refuseVersion says why a step that concerns the configuration is not possible.
func (n *Network) refuseVersion(s Step) string {
	i := int(s.Peer)
	switch p := n.peers[i]; {
	case !n.Managed:
		return "the configuration is fixed: write managed cluster before peers"
	case s.Op == Change:
		return n.refuseChange(s)
	case s.Op == Adopt && (uint64(s.Other) > n.latest().Version || n.toAdopt(s).Version <= p.version()):
		return "there is no such version that is new to it"
	case s.Op == Answer && (n.versions.answers[i].given || p.version() != n.latest().Version):
		return "it has answered, or is not in the latest version"
	case s.Op == Answer && n.now(i) < p.process.(algo.Adopter).Settles():
		return "it has not settled"
	}
	return ""
}

func (n *Network) refuseChange(s Step) string {
	i, last := int(s.Peer), n.latest()
	answered := 0
	for k, a := range n.versions.answers[:len(n.names)] {
		if a.given && last.HasVote(n.names[k], a.id) {
			answered++
		}
	}
	switch kind := s.Other; {
	case answered <= len(last.Voters())/2:
		return "no majority has answered"
	case last.Version == 255 || s.Time != 0 && s.Time < minTTL:
		return "there are too many versions, or the TTL is too short"
	case kind == changeVote && (n.votes(i) || !n.isMember(i) || !n.versions.answers[i].given):
		return "it takes a member without a vote that has answered"
	case kind == changeUnvote && !n.votes(i):
		return "it has no vote"
	case kind == changeAdmit && n.isMember(i) || kind == changeDismiss && (n.Open || n.votes(i) || !n.isMember(i)):
		return "only peers without a vote enter or leave a closed cluster"
	case !n.survives(n.successor(s), -1):
		return "no majority would be left"
	}
	return ""
}

// successor returns the version that a Change makes.
func (n *Network) successor(s Step) *algo.Configuration {
	last, name := n.latest(), n.names[s.Peer]
	c := &algo.Configuration{Version: last.Version + 1, TTL: last.TTL, Before: last.TTL, Floor: last.Floor}
	if s.Time != 0 {
		c.TTL = s.Time
	}
	for k, a := range n.versions.answers[:len(n.names)] {
		if a.given && last.HasVote(n.names[k], a.id) {
			c.Floor = max(c.Floor, a.highest)
		}
	}
	c.Members = slices.DeleteFunc(slices.Clone(last.Members), func(m algo.Member) bool { return m.Name == name && s.Other != changeTTL })
	switch {
	case s.Other == changeVote:
		c.Members = append(c.Members, algo.Member{Name: name, Votes: true, ID: n.versions.answers[s.Peer].id})
	case s.Other == changeAdmit || s.Other == changeUnvote && !n.Open:
		c.Members = append(c.Members, algo.Member{Name: name})
	}
	slices.SortFunc(c.Members, func(a, b algo.Member) int { return strings.Compare(string(a.Name), string(b.Name)) })
	return c
}

// toAdopt returns the version that an Adopt names.
func (n *Network) toAdopt(s Step) *algo.Configuration {
	if s.Other == 0 {
		return n.latest()
	}
	return n.versions.list[s.Other]
}

// doVersion takes an Answer, Change or Adopt. Voters and TTL of the network follow the latest version.
func (n *Network) doVersion(s Step) (Event, error) {
	i, p := int(s.Peer), n.peers[s.Peer]
	switch s.Op {
	case Answer:
		n.versions.answers[i] = readiness{true, p.member, p.process.(algo.Lender).Highest()}
		return Event{Step: s}, nil
	case Change:
		c := n.successor(s)
		n.versions = versions{list: append(n.versions.list, c), longest: max(n.versions.longest, c.TTL)}
		n.Voters, n.TTL = c.Voters(), c.TTL
		return Event{Step: s}, nil
	}
	ttl := n.configOf(i).TTL
	p.config = n.toAdopt(s)
	ttl = max(ttl, p.config.TTL, p.config.Before)
	p.bound = max(p.bound, ttl+ttl/1_000_000*algo.Duration(2*n.Drift))
	e, err := n.step(s, i, algo.Input{Kind: algo.Adopt, Configuration: p.config}, nil, 0)
	for j := range n.peers {
		if j != i && !n.knows(i, j) {
			n.leave(i, j)
		}
	}
	return e, err
}

// enabledVersions appends the steps by which peers follow the configuration.
func (n *Network) enabledVersions(dst []Step) []Step {
	for i := 0; n.Managed && i < len(n.peers); i++ {
		for _, op := range [...]Op{Adopt, Answer} {
			if s := (Step{Op: op, Peer: uint8(i)}); n.Possible(s) {
				dst = append(dst, s)
			}
		}
	}
	return dst
}

// sendAwayStrangers lets the callers of peers that are no members give up.
func (n *Network) sendAwayStrangers() {
	for i := range n.peers {
		for l := 0; l < len(n.locks) && !n.isMember(i); l++ {
			n.try(Step{Op: Cancel, Peer: uint8(i), Lock: uint8(l)})
		}
	}
}

// formatVersion writes an Answer, Change or Adopt as a line of a scenario.
func (n *Network) formatVersion(s Step) string {
	words := []string{s.Op.String()}
	if s.Op == Change {
		words = append(words, changeNames[s.Other])
	}
	if s.Op != Change || s.Other != changeTTL {
		words = append(words, string(n.names[s.Peer]))
	}
	if s.Op == Adopt && s.Other > 0 {
		words = append(words, strconv.Itoa(int(s.Other)))
	}
	if s.Time > 0 {
		words = append(words, time.Duration(s.Time).String())
	}
	return strings.Join(words, " ")
}

// parseVersion undoes formatVersion.
func (n *Network) parseVersion(op Op, args []string) (s Step, err error) {
	usage := errors.New("write answer a, adopt a, adopt a 2, change ttl 5s, or change vote a with one of " + strings.Join(changeNames[1:], ", "))
	next := func() (word string) {
		if len(args) > 0 {
			word, args = args[0], args[1:]
		}
		return word
	}
	if s.Op = op; op == Change {
		kind := slices.Index(changeNames[:], next())
		if s.Other = uint8(kind); kind < 0 {
			return s, usage
		}
	}
	if op != Change || s.Other != changeTTL {
		if s.Peer, err = n.peerIndex(next()); err != nil {
			return s, err
		}
	}
	if len(args) > 0 && op == Adopt {
		version, err := strconv.ParseUint(next(), 10, 8)
		if s.Other = uint8(version); err != nil {
			return s, usage
		}
	}
	if len(args) > 0 && op == Change {
		ttl, err := time.ParseDuration(next())
		if s.Time = algo.Duration(ttl); err != nil || ttl > time.Hour {
			return s, usage
		}
	}
	if len(args) > 0 {
		return s, usage
	}
	return s, n.Refuse(s)
}

// tellVersion says what an Answer, Change or Adopt did.
func (n *Network) tellVersion(e Event) string {
	c := n.latest()
	switch who := n.names[e.Step.Peer]; e.Step.Op {
	case Answer:
		return fmt.Sprintf("%s is ready for version %d\n", who, c.Version+1)
	case Adopt:
		return fmt.Sprintf("%d %s adopts version %d\n", e.Input.Time, who, e.Input.Configuration.Version)
	}
	return fmt.Sprintf("version %d is chosen: the voters are %s, the TTL is %v, and the floor is %d\n",
		c.Version, join(c.Voters()), time.Duration(c.TTL), c.Floor)
}
