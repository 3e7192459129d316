package state

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"time"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/sys/statedir"
)

// File is the name of the file in a peer's directory.
const File = statedir.StateFile

// step is by how much the ceiling is raised at a time. A restart skips what
// was left of it; at a restart a second, that is safe for centuries below
// algo.MaxTime.
const step = 1 << 20

// State is the state of one incarnation. It implements node.Memory.
type State struct {
	file        *file  // nil without a directory
	boot        string // as Moment.Boot
	incarnation algo.Incarnation
	start       algo.Time
	floor       algo.Token
	bound       algo.Duration
	crashed     bool
	kept        bool
	promises    []algo.Promise
	memos       []algo.LockMemo
	timers      reservation.TimeLeft
	blank       bool
	damage      string
	relisted    bool
	managed     bool
	record      membership.Record
	former      []algo.PeerName

	unchecked    bool // See Unchecked.
	foundedAfter algo.Incarnation

	// stop is what the last incarnation has kept, as long as this one has taken no
	// step; nil if there was nothing.
	stop *stop
}

// Moment is when an incarnation begins, by the clocks of its machine.
type Moment struct {
	Wall time.Time
	Now  algo.Instant // by the clock that promises are counted by
	Boot string       // names what Now counts from; empty if that does not outlive the process
	// Bound is for how long a promise of this incarnation binds the next one.
	Bound algo.Duration
	// Claim keeps other machines out of the directory until Close; see ClaimFile.
	Claim bool
}

var (
	bucket         = []byte("conch")
	keyName        = []byte("name")
	keyIncarnation = []byte("incarnation")
	keyCeiling     = []byte("ceiling")
	keyFloor       = []byte("floor")
	keyBound       = []byte("bound")
	keyStop        = []byte("stop")
	keyOutlived    = []byte("outlived")
)

// WallClock returns the state of a peer that keeps nothing: incarnation, clock
// and floor start at the wall clock, in microseconds since 1970. They grow from
// start to start as long as the wall clock is not set back, and as long as the
// peer had fewer than a million events, and a lock fewer than a million entries,
// a second.
func WallClock(now time.Time) *State {
	us := now.UnixMicro()
	return &State{incarnation: algo.Incarnation(us), start: algo.Time(us), floor: algo.Token(us), blank: true}
}

// Create makes the directory of a peer that is new and whose cluster is new:
// it will start as incarnation 1, with its clock and its floor at 0. A directory
// that Open makes starts from the wall clock instead, because the peer may have
// been known before its directory was wiped.
func Create(dir string, name algo.PeerName) error {
	f, err := openFile(dir)
	if err != nil {
		return err
	}
	err = f.update(func(tx *bbolt.Tx) error {
		if tx.Bucket(bucket) != nil {
			return fmt.Errorf("%s is in use already", f.path)
		}
		return initialize(tx, name, 0)
	})
	return errors.Join(err, f.close())
}

// Open begins the next incarnation of the peer whose directory this is. It
// makes the directory if need be, and locks it: a second process is refused.
// What the last incarnation has promised is gone from the directory when Open
// returns, and that is synced: if this incarnation crashes, the next one must
// not take it for all that was promised.
func Open(dir string, name algo.PeerName, at Moment) (*State, error) {
	f, err := openFile(dir)
	if err != nil {
		return nil, err
	}
	if at.Claim {
		if err := f.claim(); err != nil {
			return nil, errors.Join(err, f.close())
		}
	} else {
		_ = os.Remove(f.claimPath()) // An earlier cluster of this machine may have left one.
	}
	s := &State{file: f, boot: at.Boot}
	err = f.update(func(tx *bbolt.Tx) error {
		if err := s.begin(tx, name, at); err != nil {
			return fmt.Errorf("%s: %w", f.path, err)
		}
		return nil
	})
	if err != nil {
		f.close()
		return nil, err
	}
	return s, nil
}

// initialize lets all numbers start from the same one.
func initialize(tx *bbolt.Tx, name algo.PeerName, from uint64) error {
	b, err := tx.CreateBucket(bucket)
	if err != nil {
		return err
	}
	return errors.Join(
		b.Put(keyName, []byte(name)),
		put(b, keyIncarnation, from),
		put(b, keyCeiling, from),
		put(b, keyFloor, from),
		put(b, keyBound, 0),
		b.Put(keyStop, []byte("{}")), // as after a stop in good order, of which no promise can be taken over
	)
}

// begin checks that the directory is this peer's, counts the incarnation, and
// takes what the last one has promised.
func (s *State) begin(tx *bbolt.Tx, name algo.PeerName, at Moment) error {
	if tx.Bucket(bucket) == nil { // the directory is new
		if err := initialize(tx, name, uint64(at.Wall.UnixMicro())); err != nil {
			return err
		}
		if err := markBlank(tx, ""); err != nil {
			return err
		}
	}
	b := tx.Bucket(bucket)
	if owner, _ := ownerOf(b); owner != name {
		return fmt.Errorf("this is the state of peer %q, not of %q; give each peer its own directory", owner, name)
	}
	incarnation, err1 := get(b, keyIncarnation)
	ceiling, err2 := get(b, keyCeiling)
	floor, err3 := get(b, keyFloor)
	bound, err4 := get(b, keyBound)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return err
	}
	s.bound = algo.Duration(bound)
	s.incarnation, s.start, s.floor = algo.Incarnation(incarnation+1), algo.Time(ceiling), algo.Token(floor)
	var err error
	if s.memos, err = mendMemos(tx); err != nil {
		return err
	}
	s.blank, s.damage = readBlank(tx)
	s.timers = readTimers(tx)
	if err := errors.Join(s.take(b, at), s.readMembership(b)); err != nil {
		return err
	}
	if s.isOldCopy(b) {
		return ErrOldCopy
	}
	return errors.Join(
		b.Delete(keyOldCopy),
		put(b, keyIncarnation, incarnation+1),
		put(b, keyBound, uint64(max(s.bound, at.Bound))), // Nobody knows how old the longest promise is. See Bind.
	)
}

// Incarnation returns the number of this start.
func (s *State) Incarnation() algo.Incarnation { return s.incarnation }

// Floor is at least every token that earlier incarnations have confirmed.
func (s *State) Floor() algo.Token { return s.floor }

// Bound is the longest time for which a promise of any earlier incarnation binds
// its successors: after a change of the TTL, or of the clock bound, this may be
// longer than one of the present incarnation does.
func (s *State) Bound() algo.Duration { return s.bound }

// Kept says that the last incarnation stopped in good order, in the same boot of
// the machine, and that what it returns is all that it has promised.
func (s *State) Kept() ([]algo.Promise, bool) { return s.promises, s.kept }

// Crashed says that the last incarnation did not stop in good order or let holds go, in whatever
// boot of the machine that was: what was granted by it may still be relied on. It is
// false if the directory is new, and if there is none: then nobody knows.
func (s *State) Crashed() bool { return s.crashed }

// Start implements node.Memory.
func (s *State) Start() algo.Time { return s.start }

// Raise implements node.Memory.
func (s *State) Raise(t algo.Time) (algo.Time, error) {
	if s.file == nil {
		return algo.MaxTime, nil
	}
	s.stop = nil
	ceiling := t + step
	err := s.file.update(func(tx *bbolt.Tx) error { return put(tx.Bucket(bucket), keyCeiling, uint64(ceiling)) })
	return ceiling, err
}

// RaiseFloor implements node.Memory.
func (s *State) RaiseFloor(t algo.Token) error {
	if s.file == nil {
		return nil
	}
	return s.file.update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucket)
		if floor, err := get(b, keyFloor); err != nil || floor >= uint64(t) {
			return err
		}
		return put(b, keyFloor, uint64(t))
	})
}

// Trim sets ceiling and floor to what an incarnation that has stopped has really used. The
// next one would skip the rest, and quick restarts would outrun the wall clock.
func (s *State) Trim(clock algo.Time, floor algo.Token) error {
	return s.file.update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucket)
		return errors.Join(put(b, keyCeiling, uint64(clock)), put(b, keyFloor, uint64(floor)))
	})
}

// Lead returns how long the wall clock needs to reach the number from which a start counts
// its tokens. If the peer waits that long, a new directory starts above all its tokens.
// A restart skips about one step, so a much larger lead comes from a wrong clock. That is
// not waited for.
func Lead(number uint64, wall time.Time) time.Duration {
	if lead := int64(number) - wall.UnixMicro(); 0 < lead && lead <= 2*step {
		return time.Duration(lead) * time.Microsecond
	}
	return 0
}

// Close lets go of the directory. An incarnation that has never raised its ceiling
// has taken no step: the next one starts as if it had not been there. So a start that
// fails, since the port is taken for instance, is no crash.
func (s *State) Close() error {
	if s.file == nil {
		return nil
	}
	var err error
	if s.stop != nil {
		err = s.write(*s.stop, s.crashed)
	}
	return errors.Join(err, s.file.close())
}

func put(b *bbolt.Bucket, key []byte, v uint64) error {
	return b.Put(key, binary.BigEndian.AppendUint64(nil, v))
}

func get(b *bbolt.Bucket, key []byte) (uint64, error) {
	v := b.Get(key)
	if len(v) != 8 {
		return 0, fmt.Errorf("%s is missing or damaged; %s", key, mend)
	}
	return binary.BigEndian.Uint64(v), nil
}
