//go:build unix

package cron

import (
	"io"
	"os"
	"testing"

	"github.com/conchlock/conch/internal/cron/pipes"
)

func TestNewStandInGetsThePipesOfRunningJobs(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s := &standIn{log: &log{out: &impatient{out: io.Discard}}}
	defer s.dismiss()
	begin := func(job string) (read, write *os.File) {
		read, write, err := os.Pipe()
		must(err)
		t.Cleanup(func() { _, _ = read.Close(), write.Close() })
		s.add(pipes.Deposit{Mark: pipes.NewMark(), Job: job, Pipe: read})
		return read, write
	}

	read, write := begin("shop/long")
	must(s.process.Process.Kill())
	_, err := s.process.Process.Wait()
	must(err)
	begin("shop/next")

	// Only the new stand-in can still have the reading end.
	must(read.Close())
	_, err = write.WriteString("still running\n")
	must(err)
}
