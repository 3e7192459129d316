package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
)

// lateLinks are the links of a scenario on which nothing arrives for now, from and to.
type lateLinks map[[2]uint8]bool

// parseLate reads "d-a a-d": what d sends to a, and a to d, is late.
func (n *Network) parseLate(args []string) (lateLinks, error) {
	late := make(lateLinks)
	for _, link := range args {
		from, to, both := strings.Cut(link, "-")
		i, err := n.peerIndex(from)
		if err != nil {
			return nil, err
		}
		j, err := n.peerIndex(to)
		if err != nil || !both || i == j {
			return nil, fmt.Errorf("late: %q is no link: write a-b for what a sends to b", link)
		}
		late[[2]uint8{i, j}] = true
	}
	return late, nil
}

// play lets time pass. Everything arrives at once that is on no late link, contacts are made,
// and peers look at their clocks; callers do nothing.
func (late lateLinks) play(n *Network, d algo.Duration) {
	for until := n.passed + d; ; {
		if !n.drain(late.flows) {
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
func (late lateLinks) flows(s Step) bool {
	return s.fair() && s.Op != Release && !(s.Op == Deliver && late[[2]uint8{s.Peer, s.Other}])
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
