package sim

import (
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/conchlock/conch/algo"
)

// partition is the first part of a second act, for algorithms that need only a majority.
// Some peers stay dead and some links stay cut for longer than anybody may wait. Every
// peer that still has a majority of the voters must get in meanwhile.
type partition struct {
	dead []int
	cut  links // these carry nothing, and both ends notice
}

// links lists directions of links, each as sender and receiver.
type links [][2]int

// between lists the links among so many peers for which cut returns true.
func between(peers int, cut func(from, to int) bool) (list links) {
	for i := range peers {
		for j := range peers {
			if i != j && cut(i, j) {
				list = append(list, [2]int{i, j})
			}
		}
	}
	return list
}

// format writes links as a scenario does: a-b,b-a.
func (list links) format(names []algo.PeerName) string {
	words := make([]string, len(list))
	for k, l := range list {
		words[k] = string(names[l[0]] + "-" + names[l[1]])
	}
	return strings.Join(words, ",")
}

// drawBridge draws two groups that do not reach each other, in one direction or both, and
// one peer that reaches all.
func drawBridge(peers int, rng *rand.Rand) links {
	if peers < 3 {
		return nil
	}
	rank, bridge, both := rng.Perm(peers), peers/2, rng.IntN(3) > 0
	if rng.IntN(3) == 0 {
		bridge = 1 + rng.IntN(peers-2)
	}
	return between(peers, func(i, j int) bool {
		return rank[i] < bridge && bridge < rank[j] || both && rank[j] < bridge && bridge < rank[i]
	})
}

// drawCut draws the links of a lasting partition, of one of the kinds in faults.
func drawCut(peers int, faults Faults, rng *rand.Rand) links {
	odds := 2 + rng.IntN(4)
	switch faults & []Faults{Bridges, Cuts, OneWay}[rng.IntN(3)] {
	case Bridges:
		return drawBridge(peers, rng)
	case OneWay:
		return between(peers, func(int, int) bool { return rng.IntN(2*odds) == 0 })
	case Cuts:
		list := between(peers, func(i, j int) bool { return i < j && rng.IntN(odds) == 0 })
		for _, l := range list {
			list = append(list, [2]int{l[1], l[0]})
		}
		return list
	}
	return nil
}

// drawMinority takes a minority of the voters out of reach. It returns nil if all are needed.
func drawMinority(n *Network, rng *rand.Rand) *partition {
	var voters []int
	for i := range n.names {
		if n.votes(i) {
			voters = append(voters, i)
		}
	}
	spare := (len(voters) - 1) / 2
	if spare < 1 {
		return nil
	}
	rng.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	p := &partition{}
	for _, i := range voters[:1+rng.IntN(spare)] {
		p.isolate(i, voters[len(voters)-1], len(n.names), rng)
	}
	return p
}

// isolate takes peer i out of reach: it is dead, cut off, not heard, not hearing, or in
// touch with just one.
func (p *partition) isolate(i, one, peers int, rng *rand.Rand) {
	way := rng.IntN(5)
	if way == 0 {
		p.dead = append(p.dead, i)
		return
	}
	for j := range peers {
		if j == i || way == 4 && j == one {
			continue
		}
		if way != 3 { // nobody hears it
			p.cut = append(p.cut, [2]int{i, j})
		}
		if way != 2 { // it hears nobody
			p.cut = append(p.cut, [2]int{j, i})
		}
	}
}

// play keeps the partition for longer than a waiter may wait, and then heals it.
func (p *partition) play(d *driver) {
	for _, i := range p.dead {
		d.peers[i].halted++
	}
	for _, l := range p.cut {
		d.links[d.arrival(l[0], l[1])].cut++
	}
	d.bound += algo.Duration(len(d.peers)) * d.net.TTL
	d.adopt()
	d.run(d.net.passed + d.bound + d.net.TTL)
	// Healing must not rescue a caller that began to starve late in the partition.
	long := d.net.passed - d.net.TTL
	for c := range d.callers {
		a := &d.callers[c]
		for a.phase == waiting && a.since < long && d.hasMajority(c/len(d.net.locks)) && d.advance(a.since+d.bound) {
		}
	}
	p.heal(d)
}

// heal ends the partition. The callers that had no majority begin to wait now.
func (p *partition) heal(d *driver) {
	var excused []int
	for c := range d.callers {
		if d.callers[c].phase == waiting && !d.hasMajority(c/len(d.net.locks)) {
			excused = append(excused, c)
		}
	}
	for _, l := range p.cut {
		d.links[d.arrival(l[0], l[1])].cut--
		d.hold(l[0], l[1])
	}
	d.refreshAll()
	for _, i := range p.dead {
		d.resume(i, Pauses)
	}
	for _, c := range excused {
		d.callers[c].since = d.net.passed
		d.call(c)
	}
}

// connected reports whether two peers run and messages get through in both directions.
func (d *driver) connected(i, j int) bool {
	return !d.halted(i) && !d.halted(j) && d.links[d.arrival(i, j)].cut == 0 && d.links[d.arrival(j, i)].cut == 0
}

// hasMajority reports whether peer i is connected to a majority of the voters.
func (d *driver) hasMajority(i int) bool {
	return d.net.isMember(i) && d.net.majority(func(v int) bool { return d.connected(i, v) })
}

// partitioned reports whether a link is cut or a peer is halted.
func (d *driver) partitioned() bool {
	return slices.ContainsFunc(d.links, func(l channel) bool { return l.cut > 0 }) ||
		slices.ContainsFunc(d.peers, func(p runner) bool { return p.halted > 0 })
}
