package records

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
)

// A page must arrive within pageTime, but each page costs new connections. So pages are as large as
// possible, and shrink only after one has been too slow.

const (
	// minRoom is that of the smallest pages, in bytes. At 1 Mbit/s, one takes half a second.
	minRoom = algo.MaxPage / 16
	// smallRoomTime is how long pages stay small. A long list has many scans, and each would otherwise
	// begin with a timeout.
	smallRoomTime = time.Minute
)

// errShrunk ends a try of a page, so that a smaller page is asked for.
var errShrunk = errors.New("the page is too large for the network")

// pageRoom is the room of the pages that the scans of a peer ask for. Its methods are safe for concurrent use.
type pageRoom struct {
	mu    sync.Mutex
	small int
	until time.Time
}

// get returns the room in bytes.
func (r *pageRoom) get() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Now().Before(r.until) {
		return r.small
	}
	return algo.MaxPage
}

func (r *pageRoom) set(small int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.small, r.until = small, time.Now().Add(smallRoomTime)
}

// mayBeLong reports whether the missing pages, without their texts, may be too long for a slow link. If
// they are not, a voter that sends none in time hangs. Voters mostly have the same memos, so any page
// tells, unless it is blank, as that of a spare is.
func mayBeLong(own algo.Page, answers []answer) bool {
	if !own.Blank {
		return isLong(own)
	}
	return !slices.ContainsFunc(answers, func(a answer) bool { return a.err == nil && !a.Blank && !isLong(a.Page) })
}

func isLong(page algo.Page) bool {
	const entrySize = 16 // the memo's number, and the framing
	size := 0
	for _, m := range page.List {
		size += len(m.Lock) + entrySize
	}
	return size > minRoom
}

// shrink makes the pages smaller if that may help a voter whose answer was too slow, and then returns
// errShrunk. A voter whose link has broken meanwhile is not slow, but gone.
func (s *scan) shrink(answers ...answer) error {
	if s.query.Exact || s.query.Room <= minRoom {
		return nil
	}
	isSlow := func(a answer) bool {
		if !errors.Is(a.err, errSlow) {
			return false
		}
		_, down := s.downVoters()[a.voter]
		return !down
	}
	if !slices.ContainsFunc(answers, isSlow) {
		return nil
	}

	s.query.Room /= 4
	s.room.set(s.query.Room)
	return errShrunk
}
