package memostore

import (
	"errors"
	"time"

	"github.com/conchlock/conch/internal/sys/statedir"
)

// This file watches the disk. A disk may hang, so each kind of check has a goroutine of its own.

// measurer is a Disk that knows how much room is left for it.
type measurer interface {
	// Free returns that room in bytes. It reports false if it cannot tell.
	Free() (uint64, bool)
}

// prober is a Disk that can tell without a write that its file system has failed. Probe returns
// statedir.ErrRenamed, ErrReplaced or ErrDeleted if the file is no longer at its path.
type prober interface{ Probe() error }

const (
	// lowDisk is the room below which a disk is nearly full. The state file grows by up to
	// 16 MiB at a time.
	lowDisk = 32 << 20
	// watchEvery is how often the store and the room on its disk are looked at.
	watchEvery = 2 * time.Second
	probeEvery = 10 * time.Second
)

// Start starts the checks that this peer needs at its start.
func (s *State) Start() {
	s.WatchIfVoter()

	c := s.agreement.Configuration()
	announces := c.PinsKeys() && !c.Local()
	if d, ok := s.cfg.Disk.(prober); ok && announces {
		s.probing = true
		s.work.Go(func() { s.Public().probe(d) })
	}
}

// WatchIfVoter begins to watch the store, if this peer has a vote and does not watch it yet.
func (s *State) WatchIfVoter() {
	stores := s.env.Leaser != nil && s.agreement.Votes(s.env.Setup.Self)
	if stores && !s.watching {
		s.watching = true
		s.work.Go(s.Public().watch)
	}
}

// watch looks at the store and its disk until the node ends.
func (st Store) watch() {
	s := st.s
	t := time.NewTicker(watchEvery)
	defer t.Stop()

	for {
		low := false
		if d, ok := s.cfg.Disk.(measurer); ok {
			free, known := d.Free()
			low = known && free < lowDisk
		}

		s.env.Turn.Lock()
		s.diskLow = low
		s.logTrouble()
		s.env.Turn.Unlock()

		select {
		case <-t.C:
		case <-s.env.Done:
			return
		}
	}
}

// probe probes until the node ends, because a cluster with one nightly job writes nothing all day.
// The process is not told of a failure: it would refuse all memos until one is stored, and so never recover.
func (st Store) probe(d prober) {
	s := st.s
	for {
		select {
		case <-time.After(probeEvery):
		case <-s.env.Done:
			return
		}

		err := d.Probe()

		s.env.Turn.Lock()
		s.probeErr = err
		s.logTrouble()
		s.env.Turn.Unlock()
	}
}

// Probes reports whether this peer probes its disk.
func (s *State) Probes() bool { return s.probing }

// Failing reports whether this peer cannot store.
func (st Store) Failing() bool {
	st.s.env.Turn.Lock()
	defer st.s.env.Turn.Unlock()
	return st.s.Fault() != nil
}

// Fault returns why this peer cannot store, or nil.
func (s *State) Fault() error {
	if s.env.Leaser != nil && s.env.Leaser.Stock().Failing {
		return s.writeErr
	}

	// The open file still works, wherever its path leads now.
	if errors.Is(s.probeErr, statedir.ErrRenamed) || s.RestartLosesState() {
		return nil
	}
	return s.probeErr
}

// RestartLosesState reports whether a restart would find no state file, or an outdated copy.
func (s *State) RestartLosesState() bool {
	return errors.Is(s.probeErr, statedir.ErrDeleted) || errors.Is(s.probeErr, statedir.ErrReplaced)
}
