package report

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/lab/report/story"
)

// Explain tells the k-th entry of a lock, in the order of tokens, and what led to it. An
// empty lock is the only one that there is. The traces are read twice, so that no more is
// kept in memory than what led to the entry, and a few words for each other one. The
// problem, if there is one, is the first thing that is missing or wrong in the traces.
func Explain(dir, lock string, k int) (s *story.Story, path *story.Path, problem, err error) {
	m, err := history.MergeDir(dir, true)
	if err != nil {
		return nil, nil, nil, err
	}
	all := &scan{locks: map[string]*scannedLock{}, entries: map[*history.Hold]*entry{}}
	for e, c := range history.Holds(m.Events()) {
		all.seq++
		switch {
		case e.Lock != "" && lock != "" && e.Lock != lock:
			continue
		case e.Lock != "":
			all.lock(e.Lock)
		}
		all.request(e)
		all.hold(e, c)
	}
	if problems := m.Problems(); len(problems) > 0 {
		problem = problems[0]
	}
	if lock, err = story.Choose(slices.Sorted(maps.Keys(all.locks)), lock); err != nil {
		return nil, nil, problem, fmt.Errorf("%s: %w", dir, err)
	}
	l := all.locks[lock]
	if err := story.CheckEntry(lock, k, len(l.entries)); err != nil {
		return nil, nil, problem, err
	}
	l.sort()
	e, r := l.entries[k-1], &run{dir: dir, scan: all, lock: l}
	switch list, err := r.collect(around(l, e), e); {
	case err != nil:
		return nil, nil, problem, err
	case len(list) == 0:
		return nil, nil, problem, errors.New("the traces have changed while they were read")
	default:
		return list[0].story, list[0].path, problem, nil
	}
}
