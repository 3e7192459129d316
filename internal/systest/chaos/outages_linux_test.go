package chaos

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/testkit/child"
)

const (
	// justBefore is how long before cron an outage may begin.
	justBefore = 2 * time.Second
	// longestOutage leaves the peers 5 s to start within the patience of a job.
	longestOutage = 40 * time.Second
)

// outage is the fault of one minute at a cronSite.
type outage struct {
	name          string
	strike        func()
	offset, lasts time.Duration // The offset counts from when cron fires.
}

// planOutages returns an outage for each minute. Twelve minutes have each kind both before cron fires,
// and while the jobs start or run.
func (s *cronSite) planOutages(minutes int) []outage {
	upTo := func(d time.Duration) time.Duration { return time.Duration(s.random.Int64N(int64(d))) }
	kinds := []outage{
		{name: "stop all peers", strike: func() { s.endPeers(syscall.SIGTERM) }},
		{name: "kill all peers", strike: func() { s.endPeers(syscall.SIGKILL) }},
		{name: "freeze all peers", strike: func() { s.signalPeers(syscall.SIGSTOP) }},
		{name: "cut all links", strike: s.cutAll},
		{name: "let two disks refuse writes", strike: func() { s.limitFiles(s.peers[1:], 0) }},
	}
	plan := []outage{
		{kinds[0].name, kinds[0].strike, -justBefore, 8 * time.Second},
		{"crash a machine", s.crashMachine, 8 * time.Second, 20 * time.Second}, // Its leases run out during the later outages.
	}
	for len(plan) < minutes {
		for _, i := range s.random.Perm(2 * len(kinds)) {
			o := kinds[i/2]
			o.offset, o.lasts = -upTo(justBefore), longestOutage-upTo(30*time.Second)
			if i%2 == 1 {
				o.offset = upTo(10*time.Second) >> s.random.IntN(4) // Most calls are under way in the first seconds.
			}
			plan = append(plan, o)
		}
	}
	return plan[:minutes]
}

func (s *cronSite) signalPeers(signal syscall.Signal) {
	for _, peer := range s.peers {
		s.must(peer.Process.Signal(signal))
	}
}

func (s *cronSite) endPeers(signal syscall.Signal) {
	s.signalPeers(signal)
	for _, peer := range s.peers {
		peer.Wait()
	}
}

func (s *cronSite) cutAll() {
	for i := range s.peers {
		next := (i + 1) % len(s.peers)
		s.must(s.cut(i, next))
		s.must(s.cut(next, i))
	}
}

// limitFiles sets the size beyond which writes fail. A full disk would still take most writes, because
// the store reuses its pages.
func (s *cronSite) limitFiles(peers []*child.Process, size uint64) {
	for _, peer := range peers {
		s.must(unix.Prlimit(peer.Process.Pid, unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: size, Max: unix.RLIM_INFINITY}, nil))
	}
}

// crashMachine prefers a machine on which a job runs.
func (s *cronSite) crashMachine() {
	machine := s.random.IntN(len(s.peers))
	for _, c := range s.starts {
		if c.Out.String() == "begins\n" {
			machine = c.machine
		}
	}
	s.peers[machine].Kill()
	for _, c := range s.starts {
		if c.machine == machine && !c.Ended() {
			c.crashed = c.Process.Process.Kill() == nil // Its keeper ends the job.
		}
	}
}

// repair ends an outage of any kind.
func (s *cronSite) repair() {
	s.must(s.heal())
	for i, peer := range s.peers {
		if peer.Ended() {
			s.peers[i] = s.shell(i, "conch peer --dir $DIR")
		}
	}
	s.limitFiles(s.peers, unix.RLIM_INFINITY)
	s.signalPeers(syscall.SIGCONT)
}
