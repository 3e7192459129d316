package chaos

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// reportScript is the job. Its output says how far it got.
const reportScript = `#!/bin/sh
echo begins
exec 9>"$CONCH_LOCK.busy"
flock -n 9 || echo overlaps
sleep "$WORK_TIME" && echo ends
`

// cronSite has three machines from conch init and conch join, with the manual's crontab line for many jobs.
type cronSite struct {
	*ground
	t      *testing.T
	random *rand.Rand
	peers  []*child.Process
	starts []*cronStart
}

// cronStart is one start of a crontab line.
type cronStart struct {
	*child.Process
	period  string // the job and the minute
	machine int
	crashed bool // Its machine has gone down under it.
}

// runCrontab plays cron for some minutes, with one outage in each.
func runCrontab(t *testing.T, jobs, minutes int) {
	s, line := newCronSite(t), crontabLine(t)
	at := func(moment time.Time) { pause(t.Context(), time.Until(moment)) }
	minute := time.Now().Add(justBefore).Truncate(time.Minute)
	for _, o := range s.planOutages(minutes) {
		minute = minute.Add(time.Minute)
		t.Logf("%s %+.1f s: %s for %s", minute.Format("15:04"), o.offset.Seconds(), o.name, round3(o.lasts))
		steps := []func(){
			func() { at(minute); s.fire(line, jobs, minute) },
			func() { at(minute.Add(o.offset)); o.strike() },
		}
		if o.offset < 0 {
			slices.Reverse(steps)
		}
		for _, step := range steps {
			step()
		}
		at(minute.Add(o.offset + o.lasts))
		s.repair()
	}
	// A lock may stay taken for its lease, and the starts behind it then run one by one.
	s.await("the end of all starts", 15*time.Minute, func() bool {
		return !slices.ContainsFunc(s.starts, func(c *cronStart) bool { return !c.Ended() })
	})
	s.judgeStarts()
	s.judgePeriods()
}

// crontabLine returns the manual's command for other schedulers, for the job $JOB, for every minute
// and with three attempts.
func crontabLine(t *testing.T) string {
	page, err := os.ReadFile("../../../docs/schedulers.md")
	m := regexp.MustCompile(`(?m)^(\d+ \d+ \* \* \*) +conch lock \S+ (.*) -- \S+$`).FindStringSubmatch(string(page))
	if m == nil {
		t.Fatalf("the manual has no crontab line: %v", err)
	}
	return "conch lock $JOB " + strings.Replace(m[2], m[1], "* * * * *", 1) + " --attempts 3 --retry-after 2s -- ./report.sh"
}

func newCronSite(t *testing.T) *cronSite {
	seed := cmp.Or(*chaosSeed, rand.Uint64N(1_000_000))
	t.Logf("seed %d", seed)
	dir, err := os.MkdirTemp("", fmt.Sprintf("%s%d-", prefix, os.Getpid())) // See sweep.
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	g, without := newGround(t, dir, []string{"a", "b", "c"})
	if without != "" && longtest.Deep() {
		t.Fatalf("there are no machines: %s", without)
	} else if without != "" {
		t.Skip(without)
	}
	s := &cronSite{ground: g, t: t, random: rand.New(rand.NewPCG(seed, 1))}
	s.must(os.WriteFile(filepath.Join(s.dir, "report.sh"), []byte(reportScript), 0o755))
	installConch(t, s.dir)
	enter := "conch init"
	for i, name := range s.names {
		s.peers = append(s.peers, s.shell(i, fmt.Sprintf("%s --dir $DIR --name %s --listen %s", enter, name, s.addr(i))))
		s.await("an invitation from "+name, endsWithin, func() bool {
			invite := s.shell(i, "conch invite")
			code := invite.Wait()
			enter = "conch join " + strings.TrimSpace(invite.Out.String())
			return code == 0
		})
	}
	s.await("three voters", endsWithin, func() bool { return s.shell(0, "conch status | grep 'survives 1 failure'").Wait() == 0 })
	if t.Failed() {
		t.FailNow()
	}
	return s
}

func (s *cronSite) must(err error) {
	if s.t.Helper(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *cronSite) await(what string, limit time.Duration, done func() bool) {
	for end := time.Now().Add(limit); !done(); pause(s.t.Context(), 250*time.Millisecond) {
		if time.Now().After(end) {
			s.t.Errorf("waited %s for %s", limit, what)
			for i, peer := range s.peers {
				s.t.Logf("the log of %s:\n%s", s.names[i], &peer.Err)
			}
			return
		}
	}
}

// shell starts a command line on a machine, with as small an environment as cron gives.
func (s *cronSite) shell(machine int, line string, env ...string) *child.Process {
	state := filepath.Join(s.dir, s.names[machine])
	cmd := s.program(s.names[machine], "sh", "-c", "exec "+line)
	cmd.SysProcAttr.Setpgid, cmd.SysProcAttr.Setsid = false, true // as under cron; Linux shares the CPU by sessions
	cmd.Dir, cmd.Stdin = s.dir, strings.NewReader("")
	cmd.Env = []string{"PATH=" + s.dir + ":/usr/bin:/bin", "HOME=" + s.dir, "DIR=" + state, "CONCH_ADDR=unix:" + state + "/conch.sock"}
	return child.Start(s.t, cmd, env...)
}

// fire starts every job on every machine. Most jobs are short, and every sixth works for seconds.
func (s *cronSite) fire(line string, jobs int, minute time.Time) {
	for j := range jobs {
		job, seconds := fmt.Sprint("report-", j), float64(j%6)/10
		if j%6 == 5 {
			seconds = float64(j) / 2
		}
		for _, machine := range s.random.Perm(len(s.peers)) {
			p := s.shell(machine, line, "JOB="+job, fmt.Sprintf("WORK_TIME=%.1f", seconds))
			s.starts = append(s.starts, &cronStart{Process: p, period: job + minute.Format(" at 15:04"), machine: machine})
		}
	}
}

// judgeStarts demands that each start has succeeded unless its machine has crashed. Cron may only have
// mailed what the user needs to know.
func (s *cronSite) judgeStarts() {
	needed := regexp.MustCompile("its period is already over|has left no result|may stay taken")
	mailed := make(map[string]int)
	for _, c := range s.starts {
		who, out := c.period+" on "+s.names[c.machine], c.Out.String()
		switch {
		case strings.Contains(out, "overlaps"):
			s.t.Errorf("%s overlaps another run", who)
		case c.crashed:
		case !c.Ended():
			s.t.Errorf("%s does not end: %s", who, c.Printed())
		case out == "begins\n":
			s.t.Errorf("%s was killed: %s", who, &c.Err)
		case c.Wait() != 0:
			s.t.Errorf("%s has exited with %d: %s", who, c.Wait(), &c.Err)
		default:
			for line := range strings.Lines(c.Err.String()) {
				if mailed[needed.FindString(line)]++; !needed.MatchString(line) {
					s.t.Errorf("%s has printed: %s", who, line)
				}
			}
		}
	}
	s.t.Logf("%d starts, with these warnings: %v", len(s.starts), mailed)
}

// judgePeriods demands that each period was done, and that only a crash has repeated a run.
func (s *cronSite) judgePeriods() {
	var missed, repeated, crashed int
	for starts := range slices.Chunk(s.starts, len(s.peers)) {
		done, healthy := false, 0
		for _, c := range starts {
			done = done || strings.Contains(c.Out.String(), "ends")
			if ran := c.Out.Len() > 0; ran && c.crashed {
				crashed++
			} else if ran {
				healthy++
			}
		}
		if !done {
			missed++
			s.t.Errorf("%s was never done", starts[0].period)
		}
		if healthy > 1 {
			repeated++
			s.t.Errorf("%s ran on %d machines that stayed up", starts[0].period, healthy)
		}
	}
	s.t.Logf("%d periods: %d missed, %d repeated; %d runs died with their machine", len(s.starts)/len(s.peers), missed, repeated, crashed)
}

// installConch puts the command from $CONCH_BINARY, or else from this checkout, into a directory, and returns its path.
func installConch(t *testing.T, dir string) string {
	path := filepath.Join(dir, "conch")
	install := exec.Command("go", "build", "-o", path, "../../../cmd/conch")
	if binary := os.Getenv("CONCH_BINARY"); binary != "" {
		install = exec.Command("cp", binary, path)
	}
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", install, err, out)
	}
	return path
}
