package bench

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/testkit/child"
)

// cost is what a child process has used so far. It is read from /proc, so it needs Linux.
type cost struct {
	At          time.Time
	CPU         time.Duration
	Written     float64 // These are the bytes that it has written to sockets and files.
	Memory      float64 // It is the live heap and the stacks, if they were asked for.
	Descriptors float64
	Counts
}

// Counts say what has become of the holds of a child process. Held includes those that were lost later.
type Counts struct {
	Held, Lost, Entries, Failed, Handshakes int64
	FirstDeadline                           time.Time // A total has none.
}

// The commands of answerCommands.
const (
	askCost   = "cost"
	askMemory = "memory" // It collects garbage, which takes CPU time.
)

// answerCommands answers each line of its input with a cost. Before that, it passes lines that
// are no questions to do.
func answerCommands(in io.Reader, out io.Writer, do func(command string) error, count func() Counts) error {
	for lines := bufio.NewScanner(in); lines.Scan(); {
		var c cost
		switch command := lines.Text(); command {
		case askCost:
		case askMemory:
			heap, stacks := footprint()
			c.Memory = heap + stacks
		default:
			if err := do(command); err != nil {
				return err
			}
		}
		open, err := os.ReadDir("/proc/self/fd")
		if err != nil {
			return err
		}
		cpu, err := ownCPU()
		if err != nil {
			return err
		}
		traffic, err := os.ReadFile("/proc/self/io")
		if err != nil {
			return err
		}
		c.At, c.CPU, c.Written = time.Now(), cpu, field(string(traffic), 3)
		c.Descriptors, c.Counts = float64(len(open)), count()
		if err := json.NewEncoder(out).Encode(c); err != nil {
			return err
		}
	}
	return nil
}

// ownCPU returns the CPU time that this process has used.
func ownCPU() (time.Duration, error) {
	stat, err := os.ReadFile("/proc/self/stat")
	if err != nil {
		return 0, err
	}
	_, afterName, _ := strings.Cut(string(stat), ") ")
	ticks := field(afterName, 11) + field(afterName, 12) // These are the user and system times.
	return time.Duration(ticks) * 10 * time.Millisecond, nil
}

// field returns the number that is word i of a text.
func field(text string, i int) float64 {
	n, _ := strconv.ParseFloat(strings.Fields(text)[i], 64) // The kernel has written it.
	return n
}

// crew are child processes that answer commands.
type crew []*child.Process

// ask gives all of them a command, and returns their answers.
func (c crew) ask(b *testing.B, command string) []cost {
	b.Helper()
	for _, member := range c {
		if _, err := fmt.Fprintln(member.In, command); err != nil {
			b.Fatal(err)
		}
	}
	costs := make([]cost, len(c))
	for i, member := range c {
		if err := json.Unmarshal([]byte(member.Line()), &costs[i]); err != nil {
			b.Fatal(err)
		}
	}
	return costs
}

// total returns the CPU time and the counts of all of them together.
func (c crew) total(b *testing.B) (sum cost) {
	b.Helper()
	for _, one := range c.ask(b, askCost) {
		sum.CPU += one.CPU
		sum.Counts = Counts{sum.Held + one.Held, sum.Lost + one.Lost, sum.Entries + one.Entries, sum.Failed + one.Failed, sum.Handshakes + one.Handshakes, time.Time{}}
	}
	return sum
}

// upkeep is what a crew uses while it is watched.
type upkeep struct {
	cores   []float64 // It has the percentage of a core for each process.
	bytes   float64   // All of them write so many in a second.
	entries float64   // They enter so often in a second.
}

// watch measures what the crew uses for a while.
func (c crew) watch(b *testing.B, d time.Duration) (u upkeep) {
	b.Helper()
	before := c.ask(b, askCost)
	<-time.After(d)
	for i, after := range c.ask(b, askCost) {
		seconds := after.At.Sub(before[i].At).Seconds()
		u.cores = append(u.cores, 100*(after.CPU-before[i].CPU).Seconds()/seconds)
		u.bytes += (after.Written - before[i].Written) / seconds
		u.entries += float64(after.Entries-before[i].Entries) / seconds
	}
	return u
}

// crewTime ends a benchmark that is too large for the machine.
const crewTime = 2 * time.Minute

// enroll starts a child process that answers commands, and is killed when the benchmark ends.
func enroll(b *testing.B, role string, task any) *child.Process {
	b.Helper()
	if runtime.GOOS != "linux" {
		b.Skip("it reads /proc")
	}
	text, err := json.Marshal(task)
	if err != nil {
		b.Fatal(err)
	}
	c := startChild(b, role, taskEnv+"="+string(text))
	limit := time.AfterFunc(crewTime, c.Kill)
	b.Cleanup(func() { limit.Stop() })
	return c
}
