// Package play is a cluster to play with: the algorithms of package algo on the network
// of package sim, step by step, with what people need to see of each step.
//
// A run is its [Setup] and the list of its steps, so it can be written as one short word:
//
//	ricart-agrawala/3/7/rarbdab
//
// are three peers with the algorithm of Ricart and Agrawala and seed 7, of which a and b
// have asked for the lock, and a's first message has reached b. Whoever has the word has
// the run: playing it again gives the same one.
package play

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/internal/lab/sim"
)

// Bounds on a run.
const (
	MinPeers    = 2
	MaxPeers    = 9
	MaxSteps    = 5000
	MaxMessages = 4000 // on their way at one time
)

// Setup is what a run begins with.
type Setup struct {
	Algorithm string `json:"algorithm"`
	Peers     int    `json:"peers"`
	Seed      uint64 `json:"seed"` // decides what happens by itself
}

// Op is a kind of step. Its value is the letter that stands for it in the word of a run.
type Op byte

// The steps. What the network and time bring about:
const (
	Deliver Op = 'd' // the oldest message from Peer reaches Other
	Meet    Op = 'm' // Peer learns that Other has started again, or that messages were lost
	Notice  Op = 'n' // Peer notices that Other does not answer
	Recover Op = 'v' // Peer notices that Other answers again
	Wake    Op = 'w' // Peer looks at its clock
	Pass    Op = 't' // time passes, until it matters to somebody
)

// What the programs at the peers do:
const (
	Request Op = 'r' // Peer asks for the lock
	Share   Op = 'R' // the same, and lets others in that share it, too
	Cancel  Op = 'c' // it gives up its request
	Release Op = 'l' // it leaves
	Write   Op = 'f' // the program at Peer writes to the resource, with the last token that it was given
)

// Faults:
const (
	Cut    Op = 'x' // the link from Peer to Other carries nothing
	Mend   Op = 'o' // it does again
	Part   Op = 'X' // the same in both directions
	Unpart Op = 'O'
	Delay  Op = 'z' // the messages from Peer to Other wait until nothing else can happen
	Pause  Op = 'p' // Peer and its programs do nothing at all
	Resume Op = 'q'
	Kill   Op = 'k' // Peer dies
	Start  Op = 's' // it starts again
)

// Step is one thing that happens. Peers are numbers from 0.
type Step struct {
	Op          Op
	Peer, Other int
}

// ops describes each kind of step. Other letters have no sentence.
var ops = [256]struct {
	peers    int    // how many it names
	network  sim.Op // what it is to the network; 0: nothing
	sentence string // about those peers, and what world.sentence adds
}{
	Deliver: {2, sim.Deliver, "%[2]s receives %[3]s from %[1]s."},
	Meet:    {2, sim.Contact, "%s has contact with %s again."},
	Notice:  {2, sim.Down, "%s notices that %s does not answer."},
	Recover: {2, sim.Up, "%s notices that %s answers again."},
	Wake:    {1, sim.Wake, "%s looks at its clock."},
	Pass:    {0, sim.Pass, "%v pass."},
	Request: {1, sim.Request, "%s asks for the lock."},
	Share:   {1, sim.Request, "%s asks to share the lock."},
	Cancel:  {1, sim.Cancel, "%s gives up its request."},
	Release: {1, sim.Release, "%s leaves."},
	Write:   {1, 0, "%s writes with fencing token %d, and the resource accepts it."},
	Cut:     {2, 0, "Nothing gets from %s to %s any more."},
	Mend:    {2, 0, "Messages get from %s to %s again."},
	Part:    {2, 0, "The link between %s and %s is cut."},
	Unpart:  {2, 0, "The link between %s and %s works again."},
	Delay:   {2, 0, "What is on its way from %s to %s is late."},
	Pause:   {1, 0, "%s is paused, with its programs."},
	Resume:  {1, 0, "%s goes on."},
	Kill:    {1, 0, "%s dies."},
	Start:   {1, sim.Restart, "%s starts again."},
}

// String writes a step as in the word of a run.
func (s Step) String() string {
	code := []byte{byte(s.Op), 'a' + byte(s.Peer), 'a' + byte(s.Other)}
	return string(code[:1+ops[s.Op].peers])
}

// Parse reads the word of a run. If its end cannot be read, the steps before that are
// returned with the error.
func Parse(word string) (Setup, []Step, error) {
	var s Setup
	parts := strings.Split(word, "/")
	if len(parts) != 4 {
		return s, nil, fmt.Errorf("a run is written ALGORITHM/PEERS/SEED/STEPS, not %.40q", word)
	}
	if _, err := roster.New(parts[0]); err != nil {
		return s, nil, err
	}
	peers, err := strconv.Atoi(parts[1])
	if err != nil || peers < MinPeers || peers > MaxPeers {
		return s, nil, fmt.Errorf("a run has %d to %d peers, not %.20q", MinPeers, MaxPeers, parts[1])
	}
	seed, err := strconv.ParseUint(parts[2], 10, 32)
	if err != nil {
		return s, nil, fmt.Errorf("a seed is a number below 2^32, not %.20q", parts[2])
	}
	s = Setup{Algorithm: parts[0], Peers: peers, Seed: seed}
	steps, err := parseSteps(parts[3], peers)
	return s, steps, err
}

func parseSteps(code string, peers int) ([]Step, error) {
	var steps []Step
	for at := 0; at < len(code); {
		s := Step{Op: Op(code[at])}
		n := ops[s.Op].peers
		if ops[s.Op].sentence == "" || at+1+n > len(code) {
			return steps, fmt.Errorf("step %d cannot be read: %.10q", len(steps)+1, code[at:])
		}
		for k, p := range []*int{&s.Peer, &s.Other}[:n] {
			*p = int(code[at+1+k]) - 'a'
			if *p < 0 || *p >= peers {
				return steps, fmt.Errorf("step %d names a peer that there is not: %q", len(steps)+1, code[at:at+1+n])
			}
		}
		if n == 2 && s.Peer == s.Other {
			return steps, fmt.Errorf("step %d names one peer twice: %q", len(steps)+1, code[at:at+1+n])
		}
		if len(steps) == MaxSteps {
			return steps, fmt.Errorf("a run has at most %d steps", MaxSteps)
		}
		steps = append(steps, s)
		at += 1 + n
	}
	return steps, nil
}

// Word writes a run.
func Word(s Setup, steps []Step) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s/%d/%d/", s.Algorithm, s.Peers, s.Seed)
	for _, step := range steps {
		b.WriteString(step.String())
	}
	return b.String()
}

func name(i int) algo.PeerName { return algo.PeerName('a' + rune(i)) }
