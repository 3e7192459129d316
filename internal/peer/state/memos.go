package state

import (
	"bytes"
	"encoding/binary"
	"errors"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
)

// What locks remember has a bucket of its own, which the first memo creates. Its keys are
// the locks. A value is the number of the memo, 8 bytes, and its text.
var (
	memos = []byte("memos")
	// keyBlank is in the main bucket as long as the peer may have had more memos. Its value is the
	// byte 1, which is followed by a text for people if the reason is damage.
	keyBlank = []byte("blank")
)

// Memos returns what is stored, sorted by lock. Blank is set if there may have been more:
// the directory is new, there is none, or some memos were damaged.
func (s *State) Memos() (list []algo.LockMemo, blank bool) { return s.memos, s.blank }

// Store implements memostore.Disk.
func (s *State) Store(list []algo.LockMemo) error {
	if s.file == nil {
		return nil
	}
	return s.file.update(func(tx *bbolt.Tx) error {
		t, err := openMemos(tx)
		if err != nil {
			return err
		}
		for _, m := range list {
			switch {
			case m.Lock == "" && m.Erase:
				t, err = emptyMemos(tx)
				err = errors.Join(err, markBlank(tx, ""))
			case m.Lock == "":
				err = tx.Bucket(bucket).Delete(keyBlank)
			case m.Erase:
				err = t.erase(m)
			default:
				err = t.storeNewer(m)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// markBlank records that the peer may have had more memos. Damage names those that were damaged, if any.
func markBlank(tx *bbolt.Tx, damage string) error {
	return tx.Bucket(bucket).Put(keyBlank, append([]byte{1}, damage...))
}

// readBlank returns what markBlank has recorded.
func readBlank(tx *bbolt.Tx) (blank bool, damage string) {
	value := tx.Bucket(bucket).Get(keyBlank)
	return value != nil, string(bytes.TrimPrefix(value, []byte{1}))
}

// memoTable changes the memos together with their checksums.
type memoTable struct{ values, sums *bbolt.Bucket }

func openMemos(tx *bbolt.Tx) (memoTable, error) {
	values, err1 := tx.CreateBucketIfNotExists(memos)
	sums, err2 := tx.CreateBucketIfNotExists(memoChecksums)
	return memoTable{values, sums}, errors.Join(err1, err2)
}

// emptyMemos deletes all memos.
func emptyMemos(tx *bbolt.Tx) (memoTable, error) {
	values, err1 := emptyBucket(tx, memos)
	sums, err2 := emptyBucket(tx, memoChecksums)
	return memoTable{values, sums}, errors.Join(err1, err2)
}

func (t memoTable) storeNewer(m algo.LockMemo) error {
	key := []byte(m.Lock)
	if old := t.values.Get(key); len(old) >= numberSize && binary.BigEndian.Uint64(old) >= uint64(m.Number) {
		return nil
	}
	value := encodeMemo(m.Memo)
	return errors.Join(t.values.Put(key, value), t.sums.Put(key, memoChecksum(key, value)))
}

// erase deletes an empty memo, unless a newer one has replaced it.
func (t memoTable) erase(m algo.LockMemo) error {
	key := []byte(m.Lock)
	if !bytes.Equal(t.values.Get(key), encodeMemo(algo.Memo{Number: m.Number})) {
		return nil
	}
	return errors.Join(t.values.Delete(key), t.sums.Delete(key))
}

// numberSize is the length of the number with which a memo and its checksum begin.
const numberSize = 8

func encodeMemo(m algo.Memo) []byte {
	return append(binary.BigEndian.AppendUint64(nil, uint64(m.Number)), m.Text...)
}

// decodeMemo reports false if no release could have stored this value.
func decodeMemo(key, value []byte) (m algo.LockMemo, ok bool) {
	if algo.CheckLock(string(key)) != nil || len(value) < numberSize || len(value) > numberSize+algo.MaxMemo {
		return m, false
	}
	m = algo.LockMemo{Lock: string(key), Memo: algo.Memo{Number: algo.Token(binary.BigEndian.Uint64(value)), Text: string(value[numberSize:])}}
	return m, m.Number <= algo.Token(algo.MaxTime)
}

// memoChecksum has the number of the memo in front, so that the checksum of an earlier memo can be
// told from a wrong one.
func memoChecksum(key, value []byte) []byte {
	return append(bytes.Clone(value[:numberSize]), checksum(key, value)...)
}
