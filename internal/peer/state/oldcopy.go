package state

import (
	"errors"

	"go.etcd.io/bbolt"
)

// Format version 8 adds keyOldCopy to the main bucket. It has the incarnation that was told of a later
// one. Each start counts the incarnation up, so without this mark the other peers would soon accept the copy.
//
// Earlier releases ignore the key, and start. The directory may be current again after that, so the mark
// applies only while it names the latest incarnation.
var keyOldCopy = []byte("old-copy")

// ErrOldCopy is why a member stops when it learns that its directory is an old copy, and why Open refuses
// that directory until Reenter or Recover has given it a new vote and new numbers.
var ErrOldCopy = errors.New("another peer has known a later start of this one, so the state directory is an old copy. " +
	"At its next start, the peer joins its cluster again, and gets the records from the other voters")

// ErrUnmarked means that a member's directory is an old copy, and that the next start will not know it.
var ErrUnmarked = errors.New("the state directory is an old copy, and cannot be marked as one")

// MarkOldCopy keeps later incarnations from voting with this directory. The records stay, because a
// recovery may need them.
func (s *State) MarkOldCopy() error {
	if s.file == nil {
		return ErrNoDirectory
	}
	return s.file.update(func(tx *bbolt.Tx) error { return put(tx.Bucket(bucket), keyOldCopy, uint64(s.incarnation)) })
}

// IsOldCopy reports whether Open would fail with ErrOldCopy. Unlike Inspect, it reads no records.
func IsOldCopy(dir string) (oldCopy bool, err error) {
	err = view(dir, func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucket)
		if b == nil {
			return ErrUnused
		}
		var s State
		err := s.readMembership(b)
		oldCopy = s.isOldCopy(b)
		return err
	})
	return oldCopy, err
}

// isOldCopy reports whether the mark of MarkOldCopy applies. It is called after readMembership.
func (s *State) isOldCopy(b *bbolt.Bucket) bool {
	marked, err := get(b, keyOldCopy)
	if err != nil { // There is no mark.
		return false
	}
	latest, _ := get(b, keyIncarnation) // Open reports the error.
	startedSince := marked != latest

	// A peer that has stored its own removal has no vote, and must run to hand that version over.
	name, _ := ownerOf(b)
	_, member := s.record.Configuration.Member(name)

	return !startedSince && member
}
