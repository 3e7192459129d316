package bench

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

// How many locks the programs of BenchmarkServedHeld hold.
const (
	holders   = 10
	heldLocks = 1000 // each
)

// holdersChild holds locks through the peer at an address, and gives them back when it is
// told to.
func holdersChild(in io.Reader, out io.Writer) error {
	ctx, lines := context.Background(), bufio.NewReader(in)
	var holds []*conch.Hold
	for i := range holders {
		c, err := client.Dial(ctx, client.Config{Addr: os.Getenv(askEnv)})
		if err != nil {
			return err
		}
		defer c.Close()
		for n := range heldLocks {
			hold, err := c.Mutex(fmt.Sprint("lock", i, "-", n)).Lock(ctx)
			if err != nil {
				return err
			}
			holds = append(holds, hold)
		}
	}
	fmt.Fprintln(out, "held")
	if _, err := lines.ReadString('\n'); err != nil {
		return err
	}
	for _, hold := range holds {
		if err := hold.Unlock(); err != nil {
			return err
		}
	}
	fmt.Fprintln(out, "given back")
	_, err := io.Copy(io.Discard, lines)
	return err
}

// BenchmarkServedHeld is the memory that locks take at the peer, which is this process, that
// holds them for programs: just after, when the programs listen for news of them, and when
// they have been given back. Run it with -benchtime 1x.
func BenchmarkServedHeld(b *testing.B) {
	s, err := serve(conch.Config{Name: "a", Peers: addresses(b, 1)})
	if err != nil {
		b.Fatal(err)
	}
	defer s.close()
	for range b.N {
		heap, stacks := footprint()
		used := func() float64 {
			h, s := footprint()
			return (h - heap + s - stacks) / holders / heldLocks
		}
		programs := startChild(b, "holders", askEnv+"="+s.addr)
		programs.Line()
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(used(), "B/lock-at-once")
		<-time.After(3 * time.Second)
		b.ReportMetric(used(), "B/lock")
		fmt.Fprintln(programs.In, "go")
		programs.Line()
		programs.Finish()
		<-time.After(30 * time.Second)
		b.ReportMetric(used(), "B/lock-given-back")
	}
}
