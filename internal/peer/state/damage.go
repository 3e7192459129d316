package state

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/text/words"
)

// Other voters have copies of the memos, so a damaged one does not keep a peer from starting. It is
// dropped, and the peer is blank until it has fetched from the others.

// readMemos returns the memos that are intact, sorted by lock, and the locks whose memos are damaged
// or missing.
func readMemos(tx *bbolt.Tx) (intact []algo.LockMemo, damaged []string) {
	values, sums, current := tx.Bucket(memos), tx.Bucket(memoChecksums), sealed(tx)
	eachValue(values, func(key, value []byte) {
		m, ok := decodeMemo(key, value)
		if sum := lookup(sums, key); ok && (current || bytes.HasPrefix(sum, value[:numberSize])) {
			ok = bytes.Equal(sum, memoChecksum(key, value))
		}
		if ok {
			intact = append(intact, m)
		} else {
			damaged = append(damaged, fmt.Sprintf("%.*q", algo.MaxLockName, key))
		}
	})
	eachValue(sums, func(key, _ []byte) {
		if current && lookup(values, key) == nil { // Otherwise an earlier release may have erased it.
			damaged = append(damaged, fmt.Sprintf("%.*q", algo.MaxLockName, key))
		}
	})
	return intact, damaged
}

// eachValue calls f for the values of a bucket, which may be nil.
func eachValue(b *bbolt.Bucket, f func(key, value []byte)) {
	if b == nil {
		return
	}
	c := b.Cursor()
	for key, value := c.First(); key != nil; key, value = c.Next() {
		f(key, value)
	}
}

// mendMemos drops the damaged memos, and gives a checksum to those that an earlier release has
// stored. It returns the intact ones. The first transaction that changes an existing directory must
// call it, because the checksums count as up to date from then on.
func mendMemos(tx *bbolt.Tx) ([]algo.LockMemo, error) {
	intact, damaged := readMemos(tx)
	switch {
	case len(damaged) > 0:
		return intact, keepOnly(tx, intact, describe(damaged))
	case sealed(tx):
		return intact, nil
	}
	sums, err := emptyBucket(tx, memoChecksums)
	for _, m := range intact {
		if key := []byte(m.Lock); err == nil {
			err = sums.Put(key, memoChecksum(key, encodeMemo(m.Memo)))
		}
	}
	return intact, err
}

// keepOnly stores the intact memos anew, since a damaged key may be out of order and cannot be
// deleted. It also makes this start one after a crash: a holder may still count this voter among
// those that have the memo, so the voter has to abstain before it fetches (rule 25 of relay).
func keepOnly(tx *bbolt.Tx, intact []algo.LockMemo, damage string) error {
	t, err := emptyMemos(tx)
	for _, m := range intact {
		if err == nil {
			err = t.storeNewer(m)
		}
	}
	b := tx.Bucket(bucket)
	return errors.Join(err, markBlank(tx, damage), b.Delete(keyStop), b.Delete(keyOutlived))
}

// describe lists the first few of some quoted locks. It returns "" if there are none.
func describe(locks []string) string {
	slices.Sort(locks)
	return words.List(slices.Compact(locks))
}

// Damage names the locks whose memos were dropped, for people. It is empty unless the peer has yet
// to fetch those from the other voters.
func (s *State) Damage() string { return s.damage }

// consentFile is the file with which an operator agrees to the loss of damaged memos.
const consentFile = "discard-damaged"

// DiscardDamage is for a voter that has no others to fetch from. It gives the damaged memos up if the
// operator has agreed, and otherwise returns an error that says how to agree.
func (s *State) DiscardDamage() error {
	consent := filepath.Join(filepath.Dir(s.file.path), consentFile)
	switch err := os.Remove(consent); {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s: the notes or job records of %s are damaged, and no other voter has a copy. "+
			"To go on without them, create the empty file %s and start the peer. Their jobs may then run again, "+
			"unless you run conch restore with a backup first", s.file.path, s.damage, consent)
	case err != nil:
		return err
	}
	s.damage = ""
	return s.file.update(func(tx *bbolt.Tx) error { return markBlank(tx, "") })
}
