package memostore

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/trace"
)

const (
	// retryPause is the time between two writes to a disk that has failed.
	retryPause = time.Second
	// diskPatience is how long a disk may take before it counts as failing.
	diskPatience = 10 * time.Second
	// memosPerTurn bounds the stored memos that the process is told of in one turn.
	memosPerTurn = 100
)

// Enqueue carries out an output of the kind algo.Store, unless that memo is about to be stored.
// Another goroutine writes it, so the process goes on.
func (s *State) Enqueue(o *algo.Output) {
	m := algo.LockMemo{Lock: o.Lock}
	if o.Memo != nil {
		m.Memo = *o.Memo
	}
	if number, pending := s.pending[m.Lock]; pending && number >= m.Number {
		return
	}

	s.pending[m.Lock] = m.Number
	s.queue = append(s.queue, m)
	if !s.writing {
		s.writing = true
		s.work.Go(s.Public().writeAll)
	}
}

// writeAll writes what is queued, all at once, until the queue is empty. What cannot be stored is
// tried again until the node ends, because nobody repeats what a voter has fetched from others.
func (st Store) writeAll() {
	for {
		list := st.takeQueue()
		if len(list) == 0 {
			return
		}

		err := st.write(list)
		if err == nil {
			for few := range slices.Chunk(list, memosPerTurn) {
				st.reportStored(few)
			}
			continue
		}

		st.reportFailure(err)
		st.requeue(list)
		select {
		case <-time.After(retryPause):
		case <-st.s.env.Done:
			return
		}
	}
}

// takeQueue empties the queue. If it was empty already, the caller must end, and the next Enqueue
// starts another writer.
func (st Store) takeQueue() []algo.LockMemo {
	s := st.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()

	list := s.queue
	s.queue, s.writing = nil, len(list) > 0
	return list
}

// requeue puts memos back at the head of the queue, except those that a later one has replaced.
func (st Store) requeue(list []algo.LockMemo) {
	s := st.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()

	replaced := func(m algo.LockMemo) bool { return s.pending[m.Lock] != m.Number }
	s.queue = append(slices.DeleteFunc(list, replaced), s.queue...)
}

// write stores memos. A write that hangs is reported as a failure while it goes on.
func (st Store) write(list []algo.LockMemo) error {
	reported := make(chan struct{})
	hangs := time.AfterFunc(diskPatience, func() {
		defer close(reported)
		st.reportFailure(fmt.Errorf("the disk has not answered for %s", diskPatience))
	})

	err := st.s.cfg.Disk.Store(list)

	// The process must hear of the hang before it hears of the result.
	inTime := hangs.Stop()
	if !inTime {
		<-reported
	}
	return err
}

// reportFailure tells the process that the disk fails, so that writers do not wait for this voter.
func (st Store) reportFailure(why error) {
	s := st.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()

	s.writeErr, s.delayed = why, maps.Clone(s.pending)
	s.node.Step(algo.Input{Kind: algo.Unstored}, trace.Event{})
	s.logTrouble()
}

// reportStored tells the process and the gate which memos are on disk.
func (st Store) reportStored(list []algo.LockMemo) {
	s := st.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()

	for i := range list {
		m := &list[i]
		if s.pending[m.Lock] == m.Number {
			delete(s.pending, m.Lock)
		}
		s.node.Step(algo.Input{Kind: algo.Stored, Lock: m.Lock, Memo: &m.Memo}, trace.Event{})

		late := !m.Erase && m.Number <= s.delayed[m.Lock]
		s.cfg.Gate.Stored(m, late, s.node.Now())

		// A memo without a lock changes whether this voter is blank.
		if m.Lock == "" {
			s.peers.Notify()
		}
	}

	if len(s.pending) == 0 {
		s.delayed = nil
	}
	s.logTrouble()
}
