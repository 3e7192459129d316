package sim

import (
	"fmt"
	"strings"

	"github.com/conchlock/conch/algo"
)

// This file judges fencing tokens. A hold's token is larger than the tokens of all holds that had
// entered before its caller asked, and of all earlier holds that exclude it.

// others returns how many callers wait behind one that opens a request for a share: one for each +
// in its name. They join in later steps, or never, but count as having asked together with it.
func others(caller string) uint32 { return uint32(strings.Count(caller, "+")) }

// opener returns the place of the caller whose request is open, or -1.
func (p *local) opener(locks []string, place int) int {
	for l := range places(locks, place) {
		if p.phase[l] == waiting && p.after[l] == 0 {
			return l
		}
	}
	return -1
}

// asksWith returns the place of the caller that counts as having asked together with one that joins
// behind so many others, or -1.
func (p *local) asksWith(locks []string, place int, share algo.Share, behind uint8) int {
	if first := p.opener(locks, place); first >= 0 && p.share[first] == share && uint32(behind) <= others(locks[first]) {
		return first
	}
	return -1
}

// noteCall notes which token a caller has to exceed, before peer i gets its input.
func (n *Network) noteCall(i, place int, in *algo.Input) {
	switch p := n.peers[i]; in.Kind {
	case algo.Acquire:
		n.above[i][place] = n.tokens[place]
	case algo.Join:
		for k := range 1 + int(in.Others) {
			n.above[i][place+k] = n.tokens[place]
			if first := p.asksWith(n.locks, place, in.Share, p.waiting(n.locks, place)+uint8(k)); first >= 0 {
				n.above[i][place+k] = n.above[i][first]
			}
		}
	case algo.Disband: // In the runtime, a caller that has just come may take over the request.
		n.above[i][p.opener(n.locks, place)] = n.tokens[place]
	}
}

// judgeToken checks the token of a caller that enters. If it shares the lock, above is the token
// that it has to exceed.
func (n *Network) judgeToken(p *local, place int, token, above algo.Token) error {
	share := p.share[place]
	if share.Whole() || token == n.tokens[place] {
		above = n.tokens[place]
	}
	if token <= above {
		return fmt.Errorf("%s enters with token %d after token %d", p.name, token, above)
	}
	for l := range places(n.locks, place) {
		n.tokens[l] = max(n.tokens[l], token)
		for i, other := range n.peers {
			if other.phase[l] == waiting && other.share[l].Excludes(share) {
				n.above[i][l] = max(n.above[i][l], token)
			}
		}
	}
	return nil
}

// waitsToShare reports whether Network.above matters for the caller at a place.
func (p *local) waitsToShare(place int) bool {
	return p.phase[place] == waiting && !p.share[place].Whole()
}
