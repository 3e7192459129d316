package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

const (
	readersLock = "read"
	readingTime = 1500 * time.Millisecond
)

// readersTask is what the process of BenchmarkScaleReaders' programs does.
type readersTask struct {
	Addrs   []string // The programs are spread over these peers.
	Readers int
}

// readersChild connects the programs. Each line of its input tells all of them to enter one shared lock,
// or to leave it.
func readersChild(in io.Reader, out io.Writer) error {
	var task readersTask
	if err := json.Unmarshal([]byte(os.Getenv(taskEnv)), &task); err != nil {
		return err
	}
	ctx := context.Background()
	programs := make([]*client.Client, task.Readers)
	for i := range programs {
		c, err := client.Dial(ctx, client.Config{Addr: task.Addrs[i%len(task.Addrs)]})
		if err != nil {
			return err
		}
		defer c.Close()
		programs[i] = c
	}
	fmt.Fprintln(out, "connected")

	holds := make([]*conch.Hold, len(programs))
	steps := map[string]func(i int) error{
		"enter": func(i int) (err error) {
			holds[i], err = programs[i].RWMutex(readersLock).RLock(ctx)
			return err
		},
		"leave": func(i int) error { return holds[i].Unlock() },
	}
	for lines := bufio.NewScanner(in); lines.Scan(); {
		if err := together(len(programs), steps[lines.Text()]); err != nil {
			return err
		}
		fmt.Fprintln(out, "done")
	}
	return nil
}

// together makes n calls at the same time, and returns their errors.
func together(n int, call func(i int) error) error {
	errs := make([]error, n)
	var calls sync.WaitGroup
	for i := range n {
		calls.Go(func() { errs[i] = call(i) })
	}
	calls.Wait()
	return errors.Join(errs...)
}

// BenchmarkScaleReaders is the CPU time that three peers, which are this process, spend on one reader of
// a crowd. The readers wait for a writer, enter together, stay until they have tickets, and leave
// together. The time should not depend on the size of the crowd.
func BenchmarkScaleReaders(b *testing.B) {
	for _, readers := range []int{100, 1000} {
		b.Run(fmt.Sprint("readers=", readers), func(b *testing.B) { measureReaders(b, readers) })
	}
}

func measureReaders(b *testing.B, readers int) {
	task, peers := readersTask{Readers: readers}, addresses(b, 3)
	var cluster []*served
	for name := range peers {
		s, err := serve(conch.Config{Name: name, Peers: peers})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(s.close)
		cluster, task.Addrs = append(cluster, s), append(task.Addrs, s.addr)
	}
	programs := enroll(b, "readers", task)
	programs.Line()
	enterAndLeave := func() {
		writer, err := cluster[0].Mutex(readersLock).Lock(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		fmt.Fprintln(programs.In, "enter")
		awaitWaiters(cluster, readers)
		if err := writer.Unlock(); err != nil {
			b.Fatal(err)
		}
		programs.Line()

		<-time.After(readingTime)
		fmt.Fprintln(programs.In, "leave")
		programs.Line()
	}
	enterAndLeave() // New peers do not vote at once.

	before, err := ownCPU()
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		enterAndLeave()
	}
	after, err := ownCPU()
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64((after-before).Microseconds())/float64(b.N*readers), "cpu-us/reader")
	programs.Finish()
}

// awaitWaiters returns when so many callers wait at the peers.
func awaitWaiters(cluster []*served, want int) {
	for range time.Tick(20 * time.Millisecond) {
		waiting := 0
		for _, s := range cluster {
			for _, l := range s.Status().Locks {
				waiting += l.Waiters
			}
		}
		if waiting == want {
			return
		}
	}
}
