package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
)

// parseLinks reads a link from each word.
func (n *Network) parseLinks(words []string) (list links, err error) {
	for _, word := range words {
		l, err := n.parseLink(word)
		if err != nil {
			return nil, err
		}
		list = append(list, l)
	}
	return list, nil
}

// parseLink reads "a-b" and returns the sender and the receiver.
func (n *Network) parseLink(word string) ([2]int, error) {
	from, to, both := strings.Cut(word, "-")
	i, err := n.peerIndex(from)
	if err != nil {
		return [2]int{}, err
	}
	j, err := n.peerIndex(to)
	if err != nil || !both || i == j {
		return [2]int{}, fmt.Errorf("%q is no link: write a-b for what a sends to b", word)
	}
	return [2]int{int(i), int(j)}, nil
}

// play lets time pass. Everything arrives at once that is on none of these links, contacts are made,
// and peers look at their clocks; callers do nothing.
func (list links) play(n *Network, d algo.Duration) {
	for until := n.passed + d; ; {
		if !n.drain(list.flows) {
			n.broken = fmt.Errorf("after %d steps there is still something to do", settleLimit)
		}
		if n.broken != nil || n.passed >= until {
			return
		}
		pass := until - n.passed
		if wait, any := n.NextWake(func(int) bool { return true }); any {
			pass = min(pass, wait)
		}
		n.take(Step{Op: Pass, Time: pass})
	}
}

// flows says that a step needs neither time nor anybody's choice.
func (list links) flows(s Step) bool {
	return s.fair() && s.Op != Release && s.Op != Adopt && !(s.Op == Deliver && slices.Contains(list, [2]int{int(s.Peer), int(s.Other)}))
}

// parseRun reads for how long a network runs.
func (n *Network) parseRun(args []string) (algo.Duration, error) {
	if len(args) == 0 {
		return 0, nil
	}
	d, err := time.ParseDuration(args[0])
	if err != nil || len(args) > 1 || d < 0 || d > time.Hour || n.TTL == 0 {
		return 0, fmt.Errorf("run: for how long? write run 3s, say, in a network with a ttl")
	}
	return algo.Duration(d), nil
}
