package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// The names and contents of what must outlast all restarts.
const (
	notedLock = "noted"
	pausedJob = "paused"
	busyJob   = "busy"
	note      = "written before the upgrade"
	owner     = "build-17"
)

// An upgrade is a cluster in use, and what the test knows about it.
type upgrade struct {
	previous, current *release
	machines          []*machine

	held     []heldLock
	detached []string // the names of the detached locks

	token uint64   // the latest one of a lock that all clients take in turn
	keys  []string // those that have succeeded, of a job that all clients run in turn
}

// A heldLock has the same holders from before the upgrade until after the way back. A rival waits for it
// all that time.
type heldLock struct {
	name    string
	holders []*child.Process
	token   uint64 // the highest of theirs
	rival   *child.Process
}

func TestUpgradeAndGoBack(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	previous, current := buildPrevious(t), build(t, "current", root)
	u := &upgrade{previous: previous, current: current, machines: found(t, [3]*release{previous, previous, previous})}
	a, b, c := u.machines[0], u.machines[1], u.machines[2]

	u.storeRecords(t)
	u.takeLocks(t)
	u.checkCluster(t, "before", a)

	// The first detached lock marks the cluster. Without the mark, the other two peers would grant it again.
	u.restart(t, a, current)
	u.detach(t, a)
	u.checkCluster(t, "a upgraded", a, c)
	u.detach(t, c)
	t.Run("records of runs", func(t *testing.T) { checkRuns(t, u.clients(), a, c) })
	t.Run("previous release at a current peer", func(t *testing.T) { checkBeside(t, previous, a) })
	t.Run("current release at a previous peer", func(t *testing.T) { checkBeside(t, current, c) })

	for _, m := range []*machine{b, c} {
		u.restart(t, m, current)
		u.checkCluster(t, m.name+" upgraded", m)
	}
	for _, m := range u.machines {
		u.restart(t, m, previous)
		u.checkCluster(t, m.name+" back", m)
	}
	u.releaseLocks(t)

	t.Run("founding", func(t *testing.T) {
		found(t, [3]*release{current, previous, previous})
		found(t, [3]*release{previous, current, current})
	})
	t.Run("words of refusals", func(t *testing.T) { checkWords(t, previous) })
}

func (u *upgrade) clients() []client {
	return []client{{u.previous, false}, {u.previous, true}, {u.current, false}, {u.current, true}}
}

// storeRecords lets the previous release leave a note, and pause a job.
func (u *upgrade) storeRecords(t *testing.T) {
	env := u.machines[0].env()
	u.previous.run(t, env, "note", "set", notedLock, note)
	client{release: u.previous}.do(t, env, job, pausedJob, "before the pause").Finish()
	u.previous.run(t, env, "jobs", "pause", pausedJob)
}

// takeLocks gives each client an exclusive hold at a socket, one with a credential, and two shared holds.
// The holders are spread over the machines.
func (u *upgrade) takeLocks(t *testing.T) {
	credential := write(t, u.previous.run(t, u.machines[0].env(), "invite", "--client", "remote", "--rights", "take"))
	remote := []string{"CONCH_CREDENTIAL_FILE=" + credential}

	for i, c := range u.clients() {
		here, next, third := u.machines[i%3].env(), u.machines[(i+1)%3].env(), u.machines[(i+2)%3].env()
		take := func(name string, a action, places ...[]string) heldLock {
			l := heldLock{name: fmt.Sprintf("%s/%s", c, name)}
			for _, env := range places {
				p := c.do(t, env, a, l.name)
				l.holders, l.token = append(l.holders, p), max(l.token, tokenOf(t, p))
			}
			return l
		}
		locks := []heldLock{take("local", hold, here), take("remote", hold, remote), take("shared", share, here, next)}

		// Here, the sharer that remains is not at the peer that has let it in. When its own peer stops, that
		// peer's FAREWELL must not vouch for it.
		alone := take("shared alone", share, next, here)
		alone.holders[0].Finish()
		alone.holders = alone.holders[1:]

		for _, l := range append(locks, alone) {
			l.rival = client{release: c.release}.do(t, third, hold, l.name)
			u.held = append(u.held, l)
		}
	}
}

// detach lets a machine's own release take a detached lock there.
func (u *upgrade) detach(t *testing.T, m *machine) {
	name := "detached at " + m.name
	m.release.run(t, m.env(), "acquire", name, "--owner", owner, "--for", "1h")
	u.detached = append(u.detached, name)
}

// restart changes the release of a machine as the manual says: the new command asks the running peer
// whether it can stop.
func (u *upgrade) restart(t *testing.T, m *machine, to *release) {
	to.run(t, m.env(), "status", "--can-stop")
	m.stop(t)
	m.start(t, to)
	awaitVoters(t, u.machines)
}

// releaseLocks expects each holder to have kept its lock, and each rival to get it only now.
func (u *upgrade) releaseLocks(t *testing.T) {
	for _, l := range u.held {
		for _, p := range l.holders {
			p.Finish()
		}
		if token := tokenOf(t, l.rival); token <= l.token {
			t.Errorf("%s: the rival has token %d, after %d", l.name, token, l.token)
		}
		l.rival.Finish()
	}

	m := u.machines[1]
	for _, name := range u.detached {
		m.release.run(t, m.env(), "release", name, "--owner", owner)
		client{release: m.release}.do(t, m.env(), hold, name).Finish()
	}

	m.release.run(t, m.env(), "jobs", "resume", pausedJob)
	client{release: m.release}.do(t, m.env(), job, pausedJob, "after the pause").Finish()
}

// checkCluster uses some peers with each client, and checks that all that was set up is still there.
func (u *upgrade) checkCluster(t *testing.T, stage string, at ...*machine) {
	t.Run(stage, func(t *testing.T) {
		for _, m := range at {
			for _, c := range u.clients() {
				t.Run(fmt.Sprintf("%s at %s", c, m.name), func(t *testing.T) { u.checkClient(t, c, m) })
			}
		}

		for _, m := range u.machines {
			for _, r := range []*release{u.previous, u.current} {
				t.Run(fmt.Sprintf("%s reports at %s", r.name, m.name), func(t *testing.T) {
					checkStatus(t, r, m)
					checkJobs(t, r, m, len(u.keys))
				})
			}
		}

		for _, l := range u.held {
			l.check(t)
		}
	})
}

// checkClient takes locks and runs jobs with one client at one peer.
func (u *upgrade) checkClient(t *testing.T, c client, m *machine) {
	env := m.env()

	// A long lease would mark the cluster, which is left to the first detached lock.
	turns := []action{hold, share}
	if len(u.detached) > 0 {
		turns = append(turns, lease)
	}
	for _, a := range turns {
		p := c.do(t, env, a, "in turn")
		token := tokenOf(t, p)
		p.Finish()
		if a != share && token <= u.token {
			t.Errorf("%s: got token %d after %d", a, token, u.token)
		}
		u.token = max(u.token, token)
	}

	for _, name := range append([]string{u.held[0].name}, u.detached...) {
		exits(t, c.do(t, env, try, name), exitNotAcquired)
	}

	reader := c.do(t, env, readNote, notedLock)
	reader.Finish()
	if got := strings.TrimSpace(reader.Out.String()); got != note {
		t.Errorf("the note is %q, want %q", got, note)
	}

	// A previous peer runs a paused job unless the client sets pausable, or a limit of attempts.
	exits(t, c.do(t, env, job, pausedJob, "during the pause"), exitNotAcquired)

	key := fmt.Sprintf("run %d", len(u.keys))
	c.do(t, env, limited, busyJob, key).Finish()
	u.keys = append(u.keys, key)
	for _, done := range []string{u.keys[0], u.keys[max(0, len(u.keys)-2)]} {
		exits(t, c.do(t, env, limited, busyJob, done), exitDone)
	}
}

// check expects the holders to be inside, and the rival to wait.
func (l heldLock) check(t *testing.T) {
	for _, p := range append(slices.Clip(l.holders), l.rival) {
		if p.Ended() {
			t.Errorf("%s: %q has ended:\n%s", l.name, p.Args, p.Printed())
		}
	}
	if l.rival.Out.Len() > 0 {
		t.Errorf("%s: the rival has entered beside the holder, with token %s", l.name, &l.rival.Out)
	}
}
