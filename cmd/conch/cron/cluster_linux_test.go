package cron

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/cmdjob"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// newMember starts a peer that others can reach.
func newMember(t testing.TB, name string, setup ...string) *machine {
	addrs, err := loopback.Free(2)
	if err != nil {
		t.Fatal(err)
	}
	return newMachine(t, name, append(setup, "--advertise", addrs[0], "--listen", addrs[0], "--serve", addrs[1])...)
}

func TestDeniedRunnerExits(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	m := newMember(t, "a", "init")
	m.write("@daily true")
	credential := m.conch("invite --client pod --locks blog/* --rights take").Line()
	runner := m.conch("cron shop tab", "CONCH_CREDENTIAL="+credential)
	runner.Exits(exit.Denied)
	runner.Await("take on the locks shop/*")
}

// BenchmarkScaleCron measures real minutes in which all lines are due, with three voters and two runners.
func BenchmarkScaleCron(b *testing.B) {
	for _, lines := range []int{0, 20, 200} {
		b.Run(fmt.Sprint("lines=", lines), func(b *testing.B) { measureMinutes(b, lines) })
	}
}

func measureMinutes(b *testing.B, lines int) {
	m := newMember(b, "a", "init")
	second, third := newMember(b, "b", "join", m.conch("invite").Line()), newMember(b, "c", "join", m.conch("invite").Line())
	m.awaitVoters()
	text := "0 0 29 2 * true\n"
	for i := range lines {
		text += fmt.Sprintf("# conch: %d\n* * * * * echo >>starts\n", i)
		m.fillHistory(fmt.Sprint("shop/", i))
	}
	m.fillHistory("shop/crontab-check")
	m.write(text)
	second.write(text)
	active := m.conch("cron shop tab")
	active.Await("this machine is active")
	standby, starts := second.conch("cron shop tab"), filepath.Join(m.dir, "starts")
	usage := func() (cpu, written float64) {
		for _, p := range []*child.Process{active, standby, m.peer, second.peer, third.peer} {
			for field := range 4 { // Its own time and that of its children, in hundredths of a second.
				cpu += m.proc(p, "stat", ")", 11+field) / 100
			}
		}
		return cpu, m.proc(third.peer, "io", "\nwrite_bytes:", 0)
	}
	const margin = 2 * time.Second
	due := time.Now().Add(5 * margin).Truncate(time.Minute).Add(time.Minute)
	<-time.After(time.Until(due) - margin)
	cpuBefore, writtenBefore := usage()
	childFaults, latest := m.proc(standby, "stat", ")", 8), time.Duration(0)
	for b.Loop() {
		m.must(os.WriteFile(starts, nil, 0o600))
		<-time.After(time.Until(due) + time.Minute - margin)
		info, err := os.Stat(starts)
		if m.must(err); info.Size() != int64(lines) {
			b.Fatalf("%d of %d lines have run:\n%s", info.Size(), lines, active.Printed())
		}
		latest, due = max(latest, info.ModTime().Sub(due)), due.Add(time.Minute)
	}
	if m.proc(standby, "stat", ")", 8) != childFaults {
		b.Error("the standby has started a process")
	}
	cpu, written := usage()
	b.ReportMetric(latest.Seconds(), "s-to-last-start")
	b.ReportMetric((cpu-cpuBefore)/float64(b.N), "cpu-s/minute")
	b.ReportMetric((written-writtenBefore)/float64(b.N)*24*60/1e6, "voter-MB/day")
	b.ReportMetric(m.proc(active, "status", "VmRSS:", 0)*1024/1e6, "idle-MB")
}

func (m *machine) awaitVoters() {
	for range time.Tick(100 * time.Millisecond) {
		s, err := m.client.Status(m.t.Context())
		if m.must(err); len(s.Peers) == 2 && s.Peers[0].Voter && s.Peers[1].Voter {
			return
		}
	}
}

// fillHistory gives a job the record that it has after some hours, because a write costs more then.
func (m *machine) fillHistory(job string) {
	schedule, err := period.Cron("* * * * *", "")
	m.must(err)
	m.must(cmdjob.Edit(m.t.Context(), m.client.Mutex(job), func(record *memo.Memo) {
		for i := range memo.MaxRuns {
			at := time.Now().Add(time.Duration(i-memo.MaxRuns) * time.Minute)
			run := memo.Run{Key: schedule.At(at).Key(), At: at, By: "shop@web1 (process 4711, sh)", Program: "conch cron shop"}
			m.must(record.Complete(memo.Start{Run: run}, algo.Token(1), at))
		}
	}))
}

// proc returns a number from a file of a process in /proc: the given field after a mark.
func (m *machine) proc(p *child.Process, file, mark string, field int) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", p.Process.Pid, file))
	m.must(err)
	_, rest, _ := strings.Cut(string(text), mark)
	n, err := strconv.ParseFloat(strings.Fields(rest)[field], 64)
	m.must(err)
	return n
}
