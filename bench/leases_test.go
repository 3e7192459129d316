package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/system"
)

// The benchmarks in this file run the command itself, in clusters from conch init. Run them with
// -benchtime 1x.

// member is a process of conch init or conch join.
type member struct {
	*child.Process
	locks *client.Client // at its socket
	port  string         // for remote clients
}

func buildConch(b *testing.B) string {
	b.Helper()
	if runtime.GOOS != "linux" {
		b.Skip("it reads /proc")
	}
	binary := filepath.Join(b.TempDir(), "conch")
	child.Start(b, exec.Command("go", "build", "-o", binary, "../cmd/conch")).Exits(0)
	return binary
}

func sure[T any](value T, err error) func(*testing.B) T {
	return func(b *testing.B) T {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
		return value
	}
}

// startMembers returns three members when all of them vote.
func startMembers(b *testing.B, binary string) (members []member) {
	b.Helper()
	args := []string{"init"}
	for _, name := range []string{"a", "b", "c"} {
		dir, addrs := system.ShortDir(b), sure(loopback.Free(2))(b)
		m := member{port: addrs[1], locks: sure(client.New(client.Config{Addr: local.UnixPrefix + filepath.Join(dir, local.SocketName)}))(b)}
		m.Process = child.Start(b, exec.Command(binary, append(args, "--name", name, "--dir", dir, "--advertise", addrs[0], "--serve", m.port)...))
		b.Cleanup(func() { _ = m.locks.Close() }) // Its peer may be dead.
		m.Await(" listens on ")
		if members = append(members, m); name == "a" {
			args = []string{"join", sure(m.locks.Invite(b.Context(), conch.Invite{Uses: 2}, conch.Request{By: "bench"}))(b)}
		}
	}
	ctx, cancel := context.WithTimeout(b.Context(), crewTime)
	defer cancel()
	for _, m := range members {
		for len(sure(m.locks.Health(ctx))(b).Voters) < 3 || m.locks.Ready(ctx) != nil {
			<-time.After(100 * time.Millisecond)
		}
	}
	return members
}

// used returns the CPU time of some members, and the bytes that they have sent to their disks.
func used(b *testing.B, members []member) (cpu time.Duration, disk float64) {
	b.Helper()
	for _, m := range members {
		proc := fmt.Sprint("/proc/", m.Process.Process.Pid)
		for _, thread := range sure(filepath.Glob(proc + "/task/*/schedstat"))(b) {
			cpu += time.Duration(field(string(sure(os.ReadFile(thread))(b)), 0))
		}
		disk += field(string(sure(os.ReadFile(proc+"/io"))(b)), 11)
	}
	return cpu, disk
}

// BenchmarkScaleLeases is BenchmarkScaleCrash with leases of five minutes. It waits until every hold has
// been renewed at another voter, or is lost.
func BenchmarkScaleLeases(b *testing.B) {
	const lease, watched = 5 * time.Minute, 20 * time.Second
	binary := buildConch(b)
	eachSize(b, "clients", []int{scaled(5000)}, func(b *testing.B, clients int) {
		members := startMembers(b, binary)
		task := programsTask{Addr: members[0].port + "," + members[1].port + "," + members[2].port, Lease: lease}
		task.Credential = sure(members[0].locks.InviteClient(b.Context(), "bench", conch.Request{By: "bench"}))(b)
		var programs crew
		for left := clients; left > 0; left -= perProcess { // They outlast crewTime.
			task.Programs, task.Locks = min(left, perProcess), min(left, perProcess)
			programs = append(programs, startChild(b, "programs", taskEnv+"="+string(sure(json.Marshal(task))(b))))
			programs[len(programs)-1:].ask(b, "hold")
		}
		cpu, disk := used(b, members)
		<-time.After(watched)
		cpuAfter, diskAfter := used(b, members)
		holdSeconds := watched.Seconds() * float64(clients)
		b.ReportMetric(float64((cpuAfter-cpu).Microseconds())/holdSeconds, "voters-cpu-us/hold/s")
		b.ReportMetric((diskAfter-disk)/3/holdSeconds, "disk-B/voter/hold/s")

		members[0].Kill()
		killed := time.Now()
		for slices.ContainsFunc(programs.ask(b, askCost), func(c cost) bool { return c.Lost == 0 && c.FirstDeadline.Before(killed.Add(lease)) }) {
			<-time.After(time.Second)
		}
		b.ReportMetric(time.Since(killed).Seconds(), "s-until-all-renewed")
		b.ReportMetric(float64(programs.total(b).Lost), "lost")
		b.ReportMetric(0, "ns/op")
	})
}

// BenchmarkGate compares the voters' CPU time for plain locks, before and after a cluster's first
// reservation, with that of the binary that $CONCH_BASELINE names. Without one, the baseline is this code,
// which shows the noise. Each figure is the median ratio of alternating rounds.
func BenchmarkGate(b *testing.B) {
	const rounds, entries = 45, 300
	binary := buildConch(b)
	clusters := [][]member{startMembers(b, cmp.Or(os.Getenv("CONCH_BASELINE"), binary)), startMembers(b, binary), startMembers(b, binary)}
	if err := clusters[2][0].locks.Mutex("other").Reservation("bench").Acquire(b.Context(), time.Hour); err != nil {
		b.Fatal(err)
	}
	for _, load := range []struct {
		name  string
		mutex func(c []member, i int) *conch.Mutex
	}{
		{"again", func(c []member, _ int) *conch.Mutex { return c[0].locks.Mutex("again") }},
		{"handoff", func(c []member, i int) *conch.Mutex { return c[i%3].locks.Mutex("handoff") }},
		{"fresh", func(c []member, i int) *conch.Mutex { return c[0].locks.Mutex(strconv.Itoa(i)) }},
	} {
		var unmarked, marked []float64
		for round := range rounds {
			var took [3]float64
			for turn := range took {
				k := (round + turn) % len(took)
				before, _ := used(b, clusters[k])
				for i := range entries {
					if err := sure(load.mutex(clusters[k], round*entries+i).Lock(b.Context()))(b).Unlock(); err != nil {
						b.Fatal(err)
					}
				}
				after, _ := used(b, clusters[k])
				took[k] = float64(after - before)
			}
			unmarked, marked = append(unmarked, took[1]/took[0]), append(marked, took[2]/took[0])
		}
		slices.Sort(unmarked)
		slices.Sort(marked)
		b.ReportMetric(unmarked[rounds/2], load.name+"-unmarked/baseline")
		b.ReportMetric(marked[rounds/2], load.name+"-marked/baseline")
	}
	b.ReportMetric(0, "ns/op")
}
