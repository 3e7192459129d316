package cron

import (
	"fmt"
	"os"
	"os/exec"
	"sync"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/cron/pipes"
	"github.com/conchlock/conch/internal/sys/command"
)

const (
	// standInCommand is the first argument of the stand-in. The second says whether the log is JSON.
	standInCommand = "stand-in"
	// standInFD is its socket to the runner.
	standInFD = 3
)

// A standIn is the one process that logs the output of all jobs once their runner is gone. Without a
// reader, a step of a job would die of SIGPIPE, and the next step might succeed with half of the work.
// The process starts with the runner's first job.
type standIn struct {
	log *log

	mu       sync.Mutex
	deposits map[pipes.Mark]pipes.Deposit
	process  *exec.Cmd // nil while none runs
	socket   *pipes.Depositor
}

// add leaves a pipe with the stand-in. If that fails, the job runs all the same. The pipe must stay open
// until remove has returned.
func (s *standIn) add(d pipes.Deposit) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.deposits == nil {
		s.deposits = make(map[pipes.Mark]pipes.Deposit)
	}
	s.deposits[d.Mark] = d

	s.tell(func() error { return s.socket.Add(d) })
}

// remove takes back a pipe that has ended, or that has another reader.
func (s *standIn) remove(mark pipes.Mark) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.deposits, mark)

	s.tell(func() error { return s.socket.Remove(mark) })
}

// tell sends a change to the process. If none runs, or somebody has killed or stopped it, a new process
// gets all pipes instead.
func (s *standIn) tell(send func() error) {
	if s.process != nil {
		err := send()
		if err == nil {
			return
		}
		s.kill()
	}
	if len(s.deposits) == 0 {
		return
	}

	err := s.start()
	if err != nil {
		s.log.warn("", fmt.Sprintf("if conch cron is killed now, its jobs lose their output: cannot start a stand-in: %v", err))
	}
}

// start starts a process, and gives it all pipes.
func (s *standIn) start() error {
	socket, far, err := pipes.NewDepositor()
	if err != nil {
		return err
	}
	defer far.Close()

	process := command.Self(standInCommand, fmt.Sprint("--json=", s.log.json))
	process.Stderr, process.ExtraFiles = os.Stderr, []*os.File{far}
	err = command.StartApart(process)
	if err != nil {
		_ = socket.Close()
		return err
	}
	s.process, s.socket = process, socket

	for _, d := range s.deposits {
		err := socket.Add(d)
		if err != nil {
			s.kill()
			return err
		}
	}
	return nil
}

// kill ends the process before it closes the socket. Otherwise the process would read beside the runner.
func (s *standIn) kill() {
	_ = s.process.Process.Kill() // It may have ended.
	_ = s.process.Wait()
	_ = s.socket.Close()
	s.process, s.socket = nil, nil
}

// dismiss ends the process when the runner exits and leaves no run behind.
func (s *standIn) dismiss() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.deposits)
	if s.process != nil {
		s.kill()
	}
}

// serveAsStandIn is the stand-in's own side. It returns the exit code when the runner is gone, and all
// pipes have ended.
func serveAsStandIn(json bool) int {
	exit.OutliveReaders()
	out := &log{out: &impatient{out: os.Stderr}, json: json}
	defer out.flush()

	deposits, err := pipes.AwaitDeposits(os.NewFile(standInFD, "conch cron"))
	if err != nil {
		out.warn("", fmt.Sprintf("only conch cron can start conch %s: %v", standInCommand, err))
		return exit.Misused
	}

	var readers sync.WaitGroup
	for _, d := range deposits {
		readers.Go(func() {
			out.warn(d.Job, "conch cron has ended before this job. Some of the job's output may be lost, and the rest is logged but not mailed")
			out.copy(d.Job, d.Mark, d.Pipe, func(show.Event) {})
		})
	}
	readers.Wait()
	return exit.OK
}
