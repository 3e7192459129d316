package state

import (
	"encoding/binary"
	"errors"
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
)

// What locks remember has a bucket of its own, which the first memo creates. Its keys are
// the locks. A value is the number of the memo, 8 bytes, and its text.
var (
	memos    = []byte("memos")
	keyBlank = []byte("blank") // in the other bucket, as long as the peer may have had more memos
)

// Memos returns what is stored, sorted by lock. Blank is set if there may have been more:
// the directory is new, or there is none.
func (s *State) Memos() (list []algo.LockMemo, blank bool) { return s.memos, s.blank }

// Store implements node.Memory.
func (s *State) Store(list []algo.LockMemo) error {
	if s.file == nil {
		return nil
	}
	return s.file.update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(memos)
		if err != nil {
			return err
		}
		for _, m := range list {
			switch {
			case m.Lock == "" && m.Erase:
				b, err = wipe(tx)
			case m.Lock == "":
				err = tx.Bucket(bucket).Delete(keyBlank)
			case m.Erase:
				err = erase(b, m)
			default:
				err = storeNewer(b, m)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func storeNewer(b *bbolt.Bucket, m algo.LockMemo) error {
	if old := b.Get([]byte(m.Lock)); len(old) >= 8 && binary.BigEndian.Uint64(old) >= uint64(m.Number) {
		return nil
	}
	return b.Put([]byte(m.Lock), append(binary.BigEndian.AppendUint64(nil, uint64(m.Number)), m.Text...))
}

// erase deletes an empty memo, unless a newer one has replaced it.
func erase(b *bbolt.Bucket, m algo.LockMemo) error {
	if old := b.Get([]byte(m.Lock)); len(old) != 8 || binary.BigEndian.Uint64(old) != uint64(m.Number) {
		return nil
	}
	return b.Delete([]byte(m.Lock))
}

// wipe deletes all memos and makes the peer blank. It returns their new bucket.
func wipe(tx *bbolt.Tx) (*bbolt.Bucket, error) {
	if err := errors.Join(tx.DeleteBucket(memos), tx.Bucket(bucket).Put(keyBlank, []byte{1})); err != nil {
		return nil, err
	}
	return tx.CreateBucket(memos)
}

// readMemos reads what is stored.
func (s *State) readMemos(tx *bbolt.Tx) error {
	s.blank = tx.Bucket(bucket).Get(keyBlank) != nil
	b := tx.Bucket(memos)
	if b == nil {
		return nil // of an earlier version, or nobody has written a memo
	}
	return b.ForEach(func(key, value []byte) error {
		m := algo.LockMemo{Lock: string(key)}
		if err := algo.CheckLock(m.Lock); err != nil {
			return fmt.Errorf("what a lock remembers is damaged (%w); %s", err, mend)
		}
		if len(value) < 8 || len(value) > 8+algo.MaxMemo || binary.BigEndian.Uint64(value) > uint64(algo.MaxTime) {
			return fmt.Errorf("what lock %q remembers is damaged; %s", m.Lock, mend)
		}
		m.Number, m.Text = algo.Token(binary.BigEndian.Uint64(value)), string(value[8:])
		s.memos = append(s.memos, m)
		return nil
	})
}
