//go:build unix

package lock

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/cluster"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// Three machines come for a job in each period, as cron has them, while peers are killed: now
// one whose machine waits, now the one whose machine runs the job and has not done its work.
// Each period's work is done once.
//
// Time is the test's: the key is that of --every 1h at the hour that it has come to.
func TestPeriods(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	// If a busy machine stalls the peers for a whole lease, a job that has ended may run again.
	c := conchtest.Three(t, "", conch.DefaultTTL)
	dir, job := newJob(t)
	var want strings.Builder
	periods, killed := longtest.Rounds(3, 3, 9), 0
	for i := range periods {
		key, err := conch.Period(time.Date(2026, 1, 1, i, 0, 0, 0, time.UTC), time.Hour, 0)
		if err != nil {
			t.Fatal(err)
		}
		about := filepath.Join(dir, fmt.Sprint(i))
		fmt.Fprintln(&want, about)
		var machines sync.WaitGroup
		for _, p := range c.Peers {
			machines.Go(func() { // cron would start it anew at the next time
				for code := -1; code != 0; {
					r := conchtest.StartLock(t, p.Addr(), "job", "--once", key, "--attempts", "1000", "--", job, about, p.Name)
					code = r.Wait()
					t.Logf("period %d at %s: exit %d: %s", i, p.Name, code, r.Err.String())
				}
			})
		}
		runs := runner(t, c, about)
		switch i % 3 {
		case 1:
			killed++
			restart(t, c.Peers[(slices.Index(c.Peers, runs)+1)%len(c.Peers)])
		case 2:
			killed++
			// The job would keep its lock if its peer were back within the lease.
			restartAfter(t, runs, func() { runner(t, c, about) })
		}
		if err := os.WriteFile(about+".go", nil, 0o600); err != nil {
			t.Fatal(err)
		}
		machines.Wait()
	}
	if text := done(t, dir); text != want.String() {
		t.Errorf("this was done:\n%s", text)
	}
	t.Logf("%d periods, each done once; %d peers were killed", periods, killed)
}

// A job that succeeds while no majority is left counts as a success, but a second attempt may repeat it. One
// that is recorded does not, even if all peers have crashed since.
func TestNotRecorded(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	c := conchtest.Three(t, "", 5*time.Second) // within which the job has to end
	dir, job := newJob(t)
	about := filepath.Join(dir, "0")
	conchtest.Wait(t, "the first peer", func() bool {
		code, _, _ := runConch(t, "status", "--addr", c.Peers[0].Addr())
		return code == exit.OK
	})
	r := conchtest.StartLock(t, c.Peers[0].Addr(), "job", "--once", "0", "--", job, about, "a")
	runner(t, c, about)
	for _, p := range c.Peers[1:] {
		if err := p.Kill(""); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(about+".go", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if code := r.Wait(); code != 0 || !strings.Contains(r.Err.String(), `"0" is not recorded as done and may count as failed`) {
		t.Errorf("without a majority: exit %d, %s", code, r.Err.String())
	}
	for _, p := range c.Peers[1:] {
		if err := p.Start(0); err != nil {
			t.Fatal(err)
		}
		conchtest.Wait(t, "the peer", p.Listens)
	}
	again := func() {
		if r := conchtest.StartLock(t, c.Peers[1].Addr(), "job", "--once", "0", "--attempts", "2", "--", job, about, "b"); r.Wait() != 0 {
			t.Error(r.Err.String())
		}
	}
	again() // it runs unless the first peer has kept the record, and passes it on now
	before := done(t, dir)
	for _, p := range c.Peers {
		restart(t, p)
	}
	again()
	if after := done(t, dir); after != before || strings.Count(after, "\n") > 2 {
		t.Errorf("this was done before all peers crashed:\n%safterwards:\n%s", before, after)
	}
}

// newJob writes a job. It says where it runs, and does its work when it may.
func newJob(t *testing.T) (dir, job string) {
	t.Helper()
	dir = t.TempDir()
	job = filepath.Join(dir, "job")
	if err := os.WriteFile(job, []byte(`#!/bin/sh
echo "$2" >"$1.runs.new" && mv "$1.runs.new" "$1.runs"
until [ -e "$1.go" ]; do sleep 0.02; done
echo "$1" >>"$(dirname "$1")/done"
`), 0o700); err != nil {
		t.Fatal(err)
	}
	return dir, job
}

// done returns what the jobs have done.
func done(t *testing.T, dir string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "done"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// runner waits until the job runs, and returns the peer of the machine where it does.
func runner(t *testing.T, c *cluster.Cluster, about string) (at *cluster.Peer) {
	t.Helper()
	conchtest.Wait(t, "the job", func() bool {
		name, err := os.ReadFile(about + ".runs")
		for _, p := range c.Peers {
			if err == nil && p.Name == strings.TrimSpace(string(name)) {
				at = p
			}
		}
		return at != nil
	})
	if err := os.Remove(about + ".runs"); err != nil {
		t.Fatal(err)
	}
	return at
}

// restart kills a peer and starts it again.
func restart(t *testing.T, p *cluster.Peer) {
	t.Helper()
	restartAfter(t, p, func() {})
}

// restartAfter is like restart, but calls a function while the peer is down.
func restartAfter(t *testing.T, p *cluster.Peer, meanwhile func()) {
	t.Helper()
	if err := p.Kill(""); err != nil {
		t.Fatal(err)
	}
	meanwhile()
	if err := p.Start(0); err != nil {
		t.Fatal(err)
	}
	conchtest.Wait(t, "the peer", p.Listens)
}
