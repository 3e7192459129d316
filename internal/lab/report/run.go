package report

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/conchlock/conch/internal/lab/check"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/text/words"
)

// run is one of the runs that a report is about.
type run struct {
	*scan
	dir     string
	number  int    // among the runs of the report, from 1
	name    string // of its folder
	verdict *check.Report
	setup   setup
	lock    *scannedLock         // the one that is shown; nil if nobody wanted any
	shown   *entry               // the entry that is told in full; nil if there is none
	cited   map[history.Pos]bool // the lines that are referred to; files are named as by file
	err     error                // the first that tell has met: it spoils the report
}

// readRun judges a run and reads it through. Lock names the lock to show; empty:
// the one with the most entries.
func readRun(dir string, number int, lock string) (*run, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	r := &run{dir: dir, number: number, name: filepath.Base(abs), cited: map[history.Pos]bool{}}
	if r.verdict, err = check.Dir(dir); err != nil {
		return nil, err
	}
	m, err := r.merger()
	if err != nil {
		return nil, err
	}
	r.scan = scanRun(m)
	if err := r.readSetup(); err != nil {
		return nil, err
	}
	switch all := r.byEntries(); {
	case lock != "":
		if r.lock = r.locks[lock]; r.lock == nil {
			return nil, fmt.Errorf("%s: the traces know of no lock %q%s", dir, lock, r.others())
		}
	case len(all) > 0:
		r.lock = all[0]
	}
	if r.lock != nil {
		r.shown = r.lock.example()
	}
	return r, nil
}

// byEntries returns the locks, those with the most entries first.
func (s *scan) byEntries() []*scannedLock {
	return slices.SortedFunc(maps.Values(s.locks), func(a, b *scannedLock) int {
		return cmp.Or(cmp.Compare(len(b.entries), len(a.entries)), cmp.Compare(a.name, b.name))
	})
}

// others names some of the locks there are, for an error.
func (r *run) others() string {
	var names []string
	for _, l := range r.byEntries() {
		names = append(names, fmt.Sprintf("%q", l.name))
	}
	if len(names) == 0 {
		return ""
	}
	return "; there are " + words.List(names)
}

// merger reads the run once more. Its problems are in the verdict.
func (r *run) merger() (*history.Merger, error) { return history.MergeDir(r.dir, true) }

// figures are what the verdict says of the lock that is shown; nil if it has
// too many locks to list this one, or if there is none.
func (r *run) figures() *check.Lock {
	if r.lock == nil {
		return nil
	}
	i := slices.IndexFunc(r.verdict.Locks, func(l check.Lock) bool { return l.Name == r.lock.name })
	if i < 0 {
		return nil
	}
	return &r.verdict.Locks[i]
}

// algorithm is the name of what the peers ran; empty if that is not in the
// record, or if they ran different ones.
func (r *run) algorithm() string {
	if len(r.verdict.Runs) != 1 {
		return ""
	}
	return r.verdict.Runs[0]
}

// kills is how often peers were killed.
func (r *run) kills() (n int) {
	for _, p := range r.verdict.Peers {
		n += p.Kills
	}
	return n
}
