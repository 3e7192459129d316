// Package pipe is the server behind conch pipe. It lends one client to a program in another language, which
// sends requests as lines of JSON. The page docs/pipe.md describes the protocol.
//
// The program and this process can each be frozen or killed without the other. So the program never relies on
// this process to tell it of a loss. It gets promises instead, which end by its own clock:
//
//   - A promise never reaches beyond the lease, so it stays true if this process dies.
//   - Before the latest promise has ended, a lock is given back only if the program asks for that.
//   - Only a request of the program leads to a new promise, so a program that hangs loses its locks.
//
// The files:
//
//	server.go    reads requests, starts calls, and ends with the input
//	request.go   the requests, and how a line becomes one
//	answer.go    the answers, the names of errors, and the output
//	acquire.go   the options of a lock, and the wait for it
//	promise.go   promises, their renewal and their end
//	hold.go      a hold, the order of its calls, and what it writes
//	end.go       the ways in which a hold ends
//	look.go      the calls that only read
//	workers.go   the goroutines in which calls run
package pipe

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/jobs/reservation"
)

// maxLine is the most bytes that a request may have, with its line break.
const maxLine = 1 << 20

// Config is what a server works with.
type Config struct {
	// Client must not have client.Config.Alone, which would free the locks of a living program if this
	// process died.
	Client *client.Client
	// Program names the program in the records of jobs.
	Program string
	// Clock reads the clock by which the client counts leases.
	Clock func() algo.Instant
}

// server answers each request once, and writes nothing else. So a program that stops reading makes no
// output pile up.
type server struct {
	Config
	out     *output
	workers workers
	running sync.WaitGroup // calls without an answer; after the end of the input, also the turns of holds

	mu    sync.Mutex
	calls map[uint64]*call // those without an answer
	holds map[uint64]*hold // by the ID of their acquire, from its line until that of release or cancel

	inputEnded bool
}

// call is a request that has no answer yet.
type call struct {
	id     uint64
	read   algo.Instant // It is later than the moment at which the program sent the line.
	ctx    context.Context
	cancel context.CancelCauseFunc
	of     *hold // The call is canceled when this hold expires. It may be nil.
	waits  bool  // It waits for other programs or for a renewal, which is useless once the input has ended.
}

// work is the part of a call that may block.
type work func() (answer, error)

// Serve answers the requests of one program until the input ends. It closes the client unless work may have
// begun under a lock that is not released. The process must then exit, which to the peer is a crash.
func Serve(cfg Config, in io.Reader, out io.Writer) {
	s := &server{Config: cfg, out: newOutput(out), workers: newWorkers(), calls: make(map[uint64]*call), holds: make(map[uint64]*hold)}
	defer s.finish()
	defer s.workers.close()

	lines := bufio.NewReaderSize(in, maxLine)
	for {
		line, err := lines.ReadSlice('\n')
		if errors.Is(err, bufio.ErrBufferFull) {
			s.refuse(idOf(line), invalid("the line has more than %d bytes", maxLine))
			err = skipLine(lines)
		} else {
			s.handle(line)
		}
		if err != nil {
			return
		}
	}
}

func skipLine(lines *bufio.Reader) error {
	for {
		_, err := lines.ReadSlice('\n')
		if !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}

// handle starts the call of a line. All that depends on the order of the lines happens before it returns.
func (s *server) handle(line []byte) {
	read := s.Clock()
	line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\ufeff"))) // The writers of .NET begin with this mark.
	if len(line) == 0 {
		return
	}

	id, r, err := parse(line)
	if err == nil {
		err = s.start(&call{id: id, read: read}, r)
	}
	if err != nil {
		s.refuse(id, err)
	}
}

func (s *server) refuse(id uint64, why error) { s.out.send(id, refusal(why)) }

func (s *server) start(c *call, r request) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.calls[c.id] != nil || s.holds[c.id] != nil {
		return invalid("the id %d is in use: give each request a new one", c.id)
	}

	c.ctx, c.cancel = context.WithCancelCause(context.Background())
	do, err := r.begin(s, c)
	if err != nil {
		c.cancel(nil)
		return err
	}

	s.calls[c.id] = c
	s.running.Add(1)
	s.workers.start(func() { s.run(c, do) })
	return nil
}

func (s *server) run(c *call, do work) {
	defer s.running.Done()
	defer c.cancel(nil)
	a, err := do()
	if err != nil {
		a = refusal(err)
	}

	s.mu.Lock()
	delete(s.calls, c.id)
	s.mu.Unlock()
	s.out.send(c.id, a)
}

// finish ends what is left at the end of the input, within a limited time.
func (s *server) finish() {
	crashed := s.stop()

	over := make(chan struct{})
	go func() {
		defer close(over)
		s.running.Wait()
		if !crashed {
			_ = s.Client.Close() // Nobody is left to hear of a failure.
		}
		s.out.close()
	}()
	select {
	case <-over:
	case <-time.After(reservation.StopTime):
	}
}

// stop gives back the locks under which no work can have begun, and reports whether there are others. Those
// stay held until their promises end, because the program's children and requests can outlive it.
func (s *server) stop() (crashed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inputEnded = true
	for _, c := range s.calls {
		if c.waits {
			c.cancel(errCanceled)
		}
	}

	for _, h := range s.holds {
		switch {
		case h.ending:
		case h.stage >= promised:
			crashed = true
		default:
			h.endUnasked(func() error { return s.giveBack(h, true) })
		}

		lastTurn := h.lastTurn
		s.running.Go(func() { <-lastTurn })
	}
	return crashed
}
