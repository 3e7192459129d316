package cron

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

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

func TestLinesInheritNoIgnoredSignal(t *testing.T) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	ignored := regexp.MustCompile(`SigIgn:\s*(\w+)`).FindSubmatch(status)[1]

	const line = "DUE set -- $(grep SigIgn /proc/self/status); echo ignores $2"
	runner := withMissedRuns(t, "# conch: locked", line, "# conch: bare --overlap", line).conch("cron shop tab")
	for _, job := range []string{"shop/locked", "shop/bare"} {
		runner.Await(job + ": ignores ")
		if !strings.Contains(runner.Printed(), fmt.Sprintf("%s: ignores %s", job, ignored)) {
			t.Errorf("%s must ignore only the signals %s, as this test does:\n%s", job, ignored, runner.Printed())
		}
	}
}

// BenchmarkScaleCron measures real minutes in which all lines are due, with three voters and two runners.
func BenchmarkScaleCron(b *testing.B) {
	for _, lines := range []int{0, 20, 200} {
		b.Run(fmt.Sprint("lines=", lines), func(b *testing.B) { measureMinutes(b, lines) })
	}
}

func measureMinutes(b *testing.B, lines int) {
	m, second, third := newVoters(b)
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
		return m.cpuSeconds(active, standby, m.peer, second.peer, third.peer), third.written()
	}
	const margin = 2 * time.Second
	due := time.Now().Add(5 * margin).Truncate(time.Minute).Add(time.Minute)
	<-time.After(time.Until(due) - margin)
	cpuBefore, writtenBefore := usage()
	childFaults, latest := m.proc(standby.Process.Pid, "stat", ")", 8), time.Duration(0)
	for b.Loop() {
		m.must(os.WriteFile(starts, nil, 0o600))
		<-time.After(time.Until(due) + time.Minute - margin)
		info, err := os.Stat(starts)
		if m.must(err); info.Size() != int64(lines) {
			b.Fatalf("%d of %d lines have run:\n%s", info.Size(), lines, active.Printed())
		}
		latest, due = max(latest, info.ModTime().Sub(due)), due.Add(time.Minute)
	}
	if m.proc(standby.Process.Pid, "stat", ")", 8) != childFaults {
		b.Error("the standby has started a process")
	}
	cpu, written := usage()
	b.ReportMetric(latest.Seconds(), "s-to-last-start")
	b.ReportMetric((cpu-cpuBefore)/float64(b.N), "cpu-s/minute")
	b.ReportMetric((written-writtenBefore)/float64(b.N)*24*60/1e6, "voter-MB/day")
	b.ReportMetric(m.proc(active.Process.Pid, "status", "VmRSS:", 0)*1024/1e6, "idle-MB")
}

// BenchmarkScaleRunningJob measures a minute of a job that only sleeps, with three voters. No other job runs,
// because a voter combines the writes of renewals that arrive together.
func BenchmarkScaleRunningJob(b *testing.B) {
	m, _, third := newVoters(b)
	for i := range 20 { // A write also copies the records that share a page with the job's.
		m.fillHistory(fmt.Sprint("shop/", i))
	}
	m.write("# conch: 10\n* * * * * echo begun; exec sleep 600")
	runner := m.conch("cron shop tab --drain 1h")
	runner.Await("this machine is active")
	<-time.After(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)))
	runner.Await("shop/10: begun")

	// A runner that drains runs no check, so all further writes are the job's.
	m.must(runner.Process.Signal(syscall.SIGTERM))
	runner.Await("stopping")
	<-time.After(5 * time.Second) // The minute then begins halfway between two renewals.

	before := third.written()
	for b.Loop() {
		<-time.After(time.Minute)
	}
	b.ReportMetric((third.written()-before)/float64(b.N)*60/1e6, "voter-MB/hour")
	b.ReportMetric(m.memoryBelow(runner.Process.Pid)/1e6, "job-MB")

	m.must(runner.Process.Signal(syscall.SIGQUIT))
	runner.Exits(0)
}

// BenchmarkScaleRunnerStart measures the CPU time for each line from the start of a runner until all lines
// of its new crontab are declared, with three voters. It should not depend on the number of lines.
func BenchmarkScaleRunnerStart(b *testing.B) {
	for _, lines := range []int{100, 1000} {
		b.Run(fmt.Sprint("lines=", lines), func(b *testing.B) { measureStart(b, lines) })
	}
}

func measureStart(b *testing.B, lines int) {
	var text strings.Builder
	notDue := time.Now().UTC().Add(12 * time.Hour).Format("4 15 * * *")
	for i := range lines {
		fmt.Fprintf(&text, "%s true %d\n", notDue, i)
	}

	var atRunner, atPeers float64
	for b.Loop() {
		m, second, third := newVoters(b)
		m.write(text.String())
		before := m.cpuSeconds(m.peer, second.peer, third.peer)
		runner := m.conch("cron shop tab")
		runner.Await("this machine is active")
		m.awaitRest(runner)

		atRunner += m.cpuSeconds(runner)
		atPeers += m.cpuSeconds(m.peer, second.peer, third.peer) - before
		list, err := m.client.Jobs(b.Context(), "")
		if m.must(err); len(list.Jobs) < lines {
			b.Fatalf("%d of %d lines are declared:\n%s", len(list.Jobs), lines, runner.Printed())
		}
		m.stop(runner)
	}
	b.ReportMetric(1e6*atRunner/float64(b.N*lines), "runner-cpu-us/line")
	b.ReportMetric(1e6*atPeers/float64(b.N*lines), "peers-cpu-us/line")
}

// awaitRest returns when a process has used no CPU time for a while. To ask the peer instead would add to
// the peer's CPU time.
func (m *machine) awaitRest(p *child.Process) {
	used := m.cpuSeconds(p)
	for range time.Tick(500 * time.Millisecond) {
		before := used
		used = m.cpuSeconds(p)
		if used == before {
			return
		}
	}
}

// cpuSeconds returns the CPU time of processes, and of their children that have ended.
func (m *machine) cpuSeconds(processes ...*child.Process) (sum float64) {
	for _, p := range processes {
		for field := range 4 { // The kernel counts hundredths of a second.
			sum += m.proc(p.Process.Pid, "stat", ")", 11+field) / 100
		}
	}
	return sum
}

// written returns the bytes that the peer has written to files: all that it has passed to write calls, less
// what it has sent over its connections. The kernel's counter write_bytes would be too high, because it
// counts a whole folio of the page cache for each changed page.
func (m *machine) written() float64 {
	pid := m.peer.Process.Pid
	process, err := unix.PidfdOpen(pid, 0)
	m.must(err)
	defer unix.Close(process)
	descriptors, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	m.must(err)

	bytes := m.proc(pid, "io", "wchar:", 0)
	for _, entry := range descriptors {
		number, err := strconv.Atoi(entry.Name())
		m.must(err)
		file, err := unix.PidfdGetfd(process, number, 0)
		if errors.Is(err, unix.EBADF) { // The peer has just closed the file.
			continue
		}
		m.must(err)
		if info, err := unix.GetsockoptTCPInfo(file, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			bytes -= float64(info.Bytes_acked)
		}
		m.must(unix.Close(file))
	}
	return bytes
}

// memoryBelow returns the bytes that the descendants of a process use, without the programs' shared code.
func (m *machine) memoryBelow(pid int) (bytes float64) {
	lists, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	m.must(err)
	for _, list := range lists {
		text, err := os.ReadFile(list)
		m.must(err)
		for field := range strings.FieldsSeq(string(text)) {
			descendant, err := strconv.Atoi(field)
			m.must(err)
			line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", descendant))
			m.must(err)
			if strings.Contains(string(line), standInCommand) {
				continue // All jobs share it.
			}
			bytes += m.proc(descendant, "status", "RssAnon:", 0)*1024 + m.memoryBelow(descendant)
		}
	}
	return bytes
}

// newVoters returns a cluster of three when all of them vote.
func newVoters(b *testing.B) (first, second, third *machine) {
	first = newMember(b, "a", "init")
	second = newMember(b, "b", "join", first.conch("invite").Line())
	third = newMember(b, "c", "join", first.conch("invite").Line())
	first.awaitVoters()
	return first, second, third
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
			m.must(record.Complete(run, algo.Token(1), at))
		}
	}))
}

// proc returns a number from a file of a process in /proc: the given field after a mark.
func (m *machine) proc(pid int, file, mark string, field int) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	m.must(err)
	_, rest, _ := strings.Cut(string(text), mark)
	n, err := strconv.ParseFloat(strings.Fields(rest)[field], 64)
	m.must(err)
	return n
}
