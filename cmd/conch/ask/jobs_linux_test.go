package ask

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/rpc/local"
)

// BenchmarkJobs runs conch jobs over 10,000 daily jobs at three voters, all as processes. With 70 runs
// each, their stores are nearly full. It also reports the CPU time of all four processes, and how much
// memory the command and the peer that it asks take at most, the latter beyond what it had before.
func BenchmarkJobs(b *testing.B) {
	const jobs = 10_000
	for _, runs := range []int{1, 30, 70} {
		b.Run(fmt.Sprintf("runs=%d", runs), func(b *testing.B) {
			peers, addr := startWithMemos(b, dailyJobs(b, jobs, runs))
			before, busy := memoryOf(b, peers[0], "VmRSS"), -cpuOf(b, peers)
			if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", peers[0]), []byte("5"), 0); err != nil { // It resets VmHWM.
				b.Fatal(err)
			}
			var peak float64
			for b.Loop() {
				list := exec.Command(os.Args[0], "jobs", "--addr", addr)
				out, err := list.StdoutPipe()
				if err = cmp.Or(err, list.Start()); err != nil {
					b.Fatal(err)
				}
				var text bytes.Buffer
				_, err = out.Read(make([]byte, 1)) // It has the whole list now, and waits for room in the pipe.
				peak = max(peak, memoryOf(b, list.Process.Pid, "VmHWM"))
				_, failed := text.ReadFrom(out)
				if err := cmp.Or(err, failed, list.Wait()); err != nil || bytes.Count(text.Bytes(), []byte("\n")) != 1+jobs {
					b.Fatalf("%v: %.500s", err, &text)
				}
				busy += list.ProcessState.UserTime() + list.ProcessState.SystemTime()
			}
			b.ReportMetric(float64((busy+cpuOf(b, peers)).Milliseconds())/float64(b.N), "cpu-ms/op")
			b.ReportMetric(peak, "command-MB")
			b.ReportMetric(memoryOf(b, peers[0], "VmHWM")-before, "peer-MB")
		})
	}
}

func dailyJobs(b *testing.B, jobs, runs int) (list []algo.LockMemo) {
	var m memo.Memo
	for day := range runs {
		at := time.Now().AddDate(0, 0, day-runs)
		key, err := conch.Period(at, 24*time.Hour, 0)
		if err = cmp.Or(err, m.Add(memo.Run{Key: key, By: "root@web1, process 4711", Program: "report.sh", At: at, Took: time.Minute})); err != nil {
			b.Fatal(err)
		}
	}
	text, err := m.Encode()
	if err != nil {
		b.Fatal(err)
	}
	for i := range jobs {
		list = append(list, algo.LockMemo{Lock: fmt.Sprintf("report-%05d", i), Memo: algo.Memo{Number: 1, Text: string(text)}})
	}
	return list
}

// startWithMemos starts three voters that have these memos, and returns when they are connected.
func startWithMemos(b *testing.B, memos []algo.LockMemo) (pids []int, addr string) {
	addrs, err1 := loopback.Free(3)
	root, err2 := os.MkdirTemp("", "conch") // The path of a socket must be short.
	if err := cmp.Or(err1, err2); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = os.RemoveAll(root) })
	for _, name := range []algo.PeerName{"a", "b", "c"} {
		dir := filepath.Join(root, string(name))
		err := state.Create(dir, name)
		s, failed := state.Open(dir, name, state.Moment{Wall: time.Now()})
		if err := cmp.Or(err, failed); err != nil {
			b.Fatal(err)
		}
		p := exec.Command(os.Args[0], "peer", "--name", string(name), "--dir", dir, "--ttl", "1m", "--peer", "a="+addrs[0], "--peer", "b="+addrs[1], "--peer", "c="+addrs[2])
		if err := cmp.Or(s.Store(memos), s.Close(), p.Start()); err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _, _ = p.Process.Kill(), p.Wait() })
		pids = append(pids, p.Process.Pid)
	}
	addr = local.UnixPrefix + filepath.Join(root, "a", local.SocketName)
	c, err := client.New(client.Config{Addr: addr})
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	for retry, end := exit.NewRetry(), time.Now().Add(time.Minute); time.Now().Before(end) && retry.Wait(b.Context()); {
		if list, err := c.Jobs(b.Context(), "none"); err == nil && len(list.Silent) == 0 {
			return pids, addr
		}
	}
	b.Fatal("the peers have not met")
	return nil, ""
}

// memoryOf returns a figure from the status of a process, in MB.
func memoryOf(b *testing.B, pid int, name string) (kB float64) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := bytes.Cut(status, []byte(name+":"))
	if _, failed := fmt.Sscan(string(rest), &kB); cmp.Or(err, failed) != nil {
		b.Fatal(err, failed)
	}
	return kB * 1024 / 1e6
}

// cpuOf returns the CPU time that some processes have used.
func cpuOf(b *testing.B, pids []int) (used time.Duration) {
	for _, pid := range pids {
		var user, system int64 // in hundredths of a second
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			b.Fatal(err)
		}
		fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
		if _, err := fmt.Sscan(string(fields[11])+" "+string(fields[12]), &user, &system); err != nil {
			b.Fatal(err)
		}
		used += time.Duration(user+system) * 10 * time.Millisecond
	}
	return used
}
