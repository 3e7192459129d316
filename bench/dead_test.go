package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/sys/env"
)

// survivorTask describes the only voter of a cluster whose other members are dead.
type survivorTask struct {
	Dir, Addr string
	Dead      int
	DeadAddr  string // Nothing listens there.
}

// survivorChild is that voter.
func survivorChild(in io.Reader, out io.Writer) error {
	var task survivorTask
	if err := json.Unmarshal([]byte(os.Getenv(taskEnv)), &task); err != nil {
		return err
	}
	ctx, cfg := context.Background(), conch.Config{Name: "voter", Dir: task.Dir, Advertise: task.Addr, ReplaceAfter: time.Second}
	if _, err := conch.Init(ctx, cfg); err != nil {
		return err
	}
	peer, err := conch.Join(ctx, cfg)
	if err != nil {
		return err
	}
	defer func() { _ = peer.Close() }() // Its directory is temporary.
	_, err = env.Open(peer).Voters.Amend(ctx, audit.Author{By: "bench"}, func(c algo.Configuration) (algo.Configuration, error) {
		var dead []algo.Member
		for i := range task.Dead {
			dead = append(dead, algo.Member{Name: algo.PeerName(fmt.Sprintf("dead%04d", i)), Addr: task.DeadAddr, Key: algo.Key{1, byte(i), byte(i >> 8)}})
		}
		c.Members = slices.Concat(dead, c.Members)
		return c, nil
	})
	if err != nil {
		return err
	}
	return answerCommands(in, out, nil, func() Counts { return Counts{} })
}

// BenchmarkDeadMembers measures the CPU time that a voter spends on a full list of dead members.
func BenchmarkDeadMembers(b *testing.B) {
	if runtime.GOOS != "linux" {
		b.Skip("it reads /proc")
	}
	addrs, err := loopback.Free(2)
	if err != nil {
		b.Fatal(err)
	}
	task, err := json.Marshal(survivorTask{Dir: b.TempDir(), Addr: addrs[0], Dead: membership.MaxMembers - 1, DeadAddr: addrs[1]})
	if err != nil {
		b.Fatal(err)
	}
	// It may outlast crewTime.
	voter := crew{startChild(b, "survivor", taskEnv+"="+string(task))}
	voter.watch(b, 55*time.Second) // The pauses between attempts grow to their limit.
	b.ReportMetric(voter.watch(b, 45*time.Second).cores[0], "%core")
	b.ReportMetric(0, "ns/op")
}
