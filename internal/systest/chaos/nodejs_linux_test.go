package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/child"
)

// nodeLock is the lock of the travelers in Node.js.
const nodeLock = "road of Node.js"

// A nodeFault is a signal for a program in Node.js that holds the lock, or for its conch pipe.
type nodeFault struct {
	name    string
	signal  syscall.Signal
	forPipe bool
}

var nodeFaults = []nodeFault{
	{"frozen program", syscall.SIGSTOP, false},
	{"frozen conch pipe", syscall.SIGSTOP, true},
	{"killed program", syscall.SIGKILL, false},
	{"killed conch pipe", syscall.SIGKILL, true},
	{"blocked event loop", syscall.SIGUSR2, false},
}

// A belief is a line of testdata/traveler.mjs.
type belief struct {
	token conch.Token
	at    time.Duration
	pipe  int
}

// nodeTravelers are programs in Node.js that suffer faults of their own, besides those of the peers.
type nodeTravelers struct {
	a       *arena
	binary  string
	running []*child.Process
	all     []*child.Process // also those that were killed
	struck  map[string]int   // by the name of the fault
}

// travelInNode starts three travelers in Node.js, if the run has them. The function that it returns ends
// them, and adds their trips to those of the other travelers, which must have ended.
func (a *arena) travelInNode() (stop func()) {
	if !a.nodeJS {
		return func() {}
	}
	if _, err := exec.LookPath("node"); err != nil {
		a.t.Log("no traveler uses Node.js, because it is not installed")
		return func() {}
	}

	n := &nodeTravelers{a: a, binary: installConch(a.t, a.dir), struck: make(map[string]int)}
	random := rand.New(rand.NewPCG(a.seed, 8000))
	for range 3 {
		n.running = append(n.running, n.start(random))
	}

	ctx, cancel := context.WithCancel(a.t.Context())
	var striking sync.WaitGroup
	striking.Go(func() {
		for turn := random.IntN(len(nodeFaults)); ctx.Err() == nil; turn++ {
			n.strike(ctx, nodeFaults[turn%len(nodeFaults)], random)
		}
	})
	return func() {
		cancel()
		striking.Wait()
		n.finish()
	}
}

// start runs a program in a process group of its own, which its conch pipe shares.
func (n *nodeTravelers) start(random *rand.Rand) *child.Process {
	cmd := exec.Command("node", "testdata/traveler.mjs", nodeLock, strconv.FormatInt(ttl.Milliseconds(), 10))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p := child.Start(n.a.t, cmd, "CONCH_BINARY="+n.binary, "CONCH_ADDR="+n.a.serviceAddrs(random))
	n.all = append(n.all, p)
	return p
}

// strike harms the next holder for so long that another program can get the lock.
func (n *nodeTravelers) strike(ctx context.Context, fault nodeFault, random *rand.Rand) {
	i := n.awaitHolder(ctx)
	if i < 0 {
		return
	}
	p := n.running[i]
	victim := p.Process.Pid
	if fault.forPipe {
		beliefs := n.beliefs(p)
		victim = beliefs[len(beliefs)-1].pipe
	}
	if err := syscall.Kill(victim, fault.signal); err != nil {
		n.a.t.Errorf("%s: %v", fault.name, err)
	}
	n.struck[fault.name]++

	pause(ctx, 3*ttl)
	if fault.signal == syscall.SIGKILL && !fault.forPipe {
		n.running[i] = n.start(random)
		return
	}
	_ = syscall.Kill(-p.Process.Pid, syscall.SIGCONT) // finish reports a program that has ended.
}

// awaitHolder returns the index of the next program that believes in a hold, or -1 at the end of the run.
func (n *nodeTravelers) awaitHolder(ctx context.Context) int {
	printed := make(map[*child.Process]int)
	for _, p := range n.running {
		printed[p] = p.Out.Len()
	}
	for pause(ctx, ttl/100) {
		if i := slices.IndexFunc(n.running, func(p *child.Process) bool { return p.Out.Len() > printed[p] }); i >= 0 {
			return i
		}
	}
	return -1
}

func (n *nodeTravelers) beliefs(p *child.Process) (beliefs []belief) {
	for line := range strings.Lines(p.Out.String()) {
		var b belief
		if _, err := fmt.Sscan(line, &b.token, &b.at, &b.pipe); err != nil {
			n.a.t.Errorf("a traveler in Node.js prints %q: %v", line, err)
		}
		beliefs = append(beliefs, b)
	}
	return beliefs
}

// finish ends the programs, and makes a trip of each hold's first and last belief.
func (n *nodeTravelers) finish() {
	for _, p := range n.running {
		if p.Ended() {
			n.a.t.Errorf("a traveler in Node.js has ended:\n%s", p.Err.String())
			continue
		}
		_ = syscall.Kill(-p.Process.Pid, syscall.SIGKILL) // It may have ended by now.
		p.Wait()
	}

	var trips []trip
	for _, p := range n.all {
		for _, b := range n.beliefs(p) {
			if len(trips) == 0 || trips[len(trips)-1].token != b.token {
				trips = append(trips, trip{token: b.token, from: b.at})
			}
			trips[len(trips)-1].to = b.at
		}
	}
	n.a.travelers.trips[nodeLock] = trips

	n.a.t.Logf("travelers in Node.js made %d trips, with these faults: %v", len(trips), n.struck)
	if len(trips) < 2 {
		n.a.t.Error("no traveler in Node.js has followed another one: this proves nothing")
	}
}
