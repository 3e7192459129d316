//go:build unix

package pipes

import (
	"fmt"
	"io"
	"os"
	"testing"
)

// The messages are all sent before the first is read, so that one read can get several of them.
func TestStandInKeepsEachPipeWithItsJob(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	runner, far, err := NewDepositor()
	must(err)
	for i := range 20 {
		read, write, err := os.Pipe()
		must(err)
		d := Deposit{Mark: NewMark(), Job: fmt.Sprint("shop/", i), Pipe: read}
		fmt.Fprint(write, d.Job)
		must(write.Close())
		must(runner.Add(d))
		must(read.Close())
		if i%2 == 0 {
			must(runner.Remove(d.Mark))
		}
	}
	must(runner.Remove(NewMark()))
	must(runner.Close())

	kept, err := AwaitDeposits(far)
	must(err)
	if len(kept) != 10 {
		t.Errorf("the stand-in has %d pipes, want 10", len(kept))
	}
	for _, d := range kept {
		text, err := io.ReadAll(d.Pipe)
		must(err)
		must(d.Pipe.Close())
		if string(text) != d.Job {
			t.Errorf("the pipe of %s has %q", d.Job, text)
		}
	}
}
