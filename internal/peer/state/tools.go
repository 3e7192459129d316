package state

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
)

// This file has what an operator does to the directory of a peer that is stopped.

// ownerOf returns the name of the directory's peer, and whether the directory is managed.
func ownerOf(b *bbolt.Bucket) (name algo.PeerName, managed bool) {
	text, managed := strings.CutSuffix(string(b.Get(keyName)), managedMark)
	text, pinned := strings.CutSuffix(text, pinnedMark)
	return algo.PeerName(text), managed || pinned
}

// NewID returns a random ID for a directory or a cluster. It is neither algo.Founder nor membership.Nobody.
func NewID() algo.MemberID { return algo.MemberID(membership.RandomID(rand.Uint64())) }

// ErrFounded means that Found has already been called for a directory, or was never needed.
var ErrFounded = errors.New("it is that of a founder already")

// Found makes the managed directory of a voter of a new cluster. The directory has to be new, or
// that of a managed peer that has never been part of a cluster. It is Unchecked afterwards.
func Found(dir string, name algo.PeerName, wall time.Time) error {
	return change(dir, func(tx *bbolt.Tx) error {
		if tx.Bucket(bucket) == nil {
			if err := initialize(tx, name, uint64(wall.UnixMicro())); err != nil {
				return err
			}
			b := tx.Bucket(bucket)
			return errors.Join(put(b, keyUnchecked, uint64(wall.UnixMicro())), putRecord(b, membership.Record{ID: algo.Founder}))
		}
		switch c, err := contents(tx); {
		case err != nil:
			return err
		case c.Name != name:
			return fmt.Errorf("this is the state of peer %q, not of %q; give each peer its own directory", c.Name, name)
		case c.Record.Configuration.Version > 0:
			return fmt.Errorf("it belongs to a cluster that is in version %d of its configuration", c.Record.Configuration.Version)
		case !c.Managed:
			return errors.New("it has been used without the setting managed: start the peer with that setting, which makes a voter a founder")
		case c.Record.ID == algo.Founder:
			return ErrFounded
		}
		b := tx.Bucket(bucket)
		before, _ := get(b, keyUnchecked) // It is 0 unless Suspect was called.
		return errors.Join(b.Delete(keyBlank), put(b, keyUnchecked, uint64(before)), putRecord(b, membership.Record{ID: algo.Founder}))
	})
}

// ErrUnused means that a directory has a database, but no peer's state in it.
var ErrUnused = errors.New("no peer has run with it")

// Contents is what a directory holds.
type Contents struct {
	Name    algo.PeerName
	Managed bool
	Record  membership.Record // zero unless Managed
	Floor   algo.Token        // its own, or that of its configuration if that is higher
	Bound   algo.Duration
	Memos   []algo.LockMemo // sorted by lock
	Blank   bool            // There may have been more memos.
	Damage  string          // It names the locks whose memos are left out because they are damaged, or is empty.
	OldCopy bool            // See State.MarkOldCopy.
}

// Inspect reads a directory without changing it. It fails if a peer is using it.
func Inspect(dir string) (c Contents, err error) { return InspectFile(filepath.Join(dir, File)) }

// InspectFile is Inspect for a state file that was set aside under another name.
func InspectFile(path string) (c Contents, err error) {
	err = viewFile(path, func(tx *bbolt.Tx) (err error) {
		c, err = contents(tx)
		return err
	})
	return c, err
}

// view opens a directory that has a database for one transaction that only reads.
func view(dir string, read func(*bbolt.Tx) error) error {
	return viewFile(filepath.Join(dir, File), read)
}

func viewFile(path string, read func(*bbolt.Tx) error) error {
	f, err := openExisting(path)
	if err != nil {
		return err
	}
	err = f.try(func() error {
		return f.db.View(func(tx *bbolt.Tx) (err error) {
			if err = verify(tx); err == nil {
				err = read(tx)
			}
			return inFile(f, err)
		})
	})
	return errors.Join(err, f.close())
}

func contents(tx *bbolt.Tx) (Contents, error) {
	b := tx.Bucket(bucket)
	if b == nil {
		return Contents{}, ErrUnused
	}
	var s State
	name, _ := ownerOf(b)
	floor, err1 := get(b, keyFloor)
	bound, err2 := get(b, keyBound)
	err := errors.Join(err1, err2, s.readMembership(b))
	intact, damaged := readMemos(tx)
	blank, damage := readBlank(tx)
	return Contents{
		Name: name, Managed: s.managed, Record: s.record, Floor: max(algo.Token(floor), s.record.Configuration.Floor), Bound: algo.Duration(bound),
		Memos: intact, Blank: blank || len(damaged) > 0, Damage: cmp.Or(describe(damaged), damage), OldCopy: s.isOldCopy(b),
	}, err
}

// openExisting is openFile for a directory that has a database.
func openExisting(path string) (*file, error) {
	if _, err := os.Stat(path); err != nil {
		return nil, err
	}
	return openPath(path)
}

// change opens a directory for one transaction.
func change(dir string, do func(*bbolt.Tx) error) error {
	f, err := openFile(dir)
	if err != nil {
		return err
	}
	err = f.update(func(tx *bbolt.Tx) error {
		if tx.Bucket(bucket) != nil {
			if _, err := mendMemos(tx); err != nil {
				return inFile(f, err)
			}
		}
		return inFile(f, do(tx))
	})
	return errors.Join(err, f.close())
}

func inFile(f *file, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", f.path, err)
}
