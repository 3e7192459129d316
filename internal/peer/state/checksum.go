package state

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"go.etcd.io/bbolt"
)

// Format version 5 has a checksum for every value. The checksums are in buckets of their own, under
// the keys of their values, so earlier releases ignore them and can still use the directory.
//
// Such a release changes values and leaves their checksums behind. To tell that from damage, every
// transaction of this release records its ID. If bbolt's latest one has another ID, an earlier
// release has written since.
var (
	checksums     = []byte("checksums")      // for the main bucket
	memoChecksums = []byte("memo-checksums") // Each has the number of its memo in front.

	keyTransaction = []byte("transaction") // in checksums
)

// checksum returns the CRC-32C of a key and its value.
func checksum(key, value []byte) []byte {
	table := crc32.MakeTable(crc32.Castagnoli)
	return binary.BigEndian.AppendUint32(nil, crc32.Update(crc32.Checksum(key, table), table, value))
}

// latestID returns the ID of the latest transaction that was committed. It is 1 in a new file.
func latestID(tx *bbolt.Tx) uint64 {
	if tx.Writable() {
		return uint64(tx.ID()) - 1
	}
	return uint64(tx.ID())
}

// sealed reports whether the latest transaction has brought the checksums up to date.
func sealed(tx *bbolt.Tx) bool {
	id := lookup(tx.Bucket(checksums), keyTransaction)
	return len(id) == 8 && binary.BigEndian.Uint64(id) == latestID(tx)
}

// seal writes the checksums of the main bucket, at the end of a transaction. Those of the memos are
// written with each memo.
func seal(tx *bbolt.Tx) error {
	sums, err := emptyBucket(tx, checksums)
	if err != nil {
		return err
	}
	err = tx.Bucket(bucket).ForEach(func(key, value []byte) error { return sums.Put(key, checksum(key, value)) })
	if err != nil {
		return err
	}
	return put(sums, keyTransaction, uint64(tx.ID()))
}

// verify returns an error if a value of the main bucket is damaged or missing.
func verify(tx *bbolt.Tx) error {
	b, sums := tx.Bucket(bucket), tx.Bucket(checksums)
	if b == nil {
		if latestID(tx) > 1 {
			return fmt.Errorf("the peer's name and numbers are missing or damaged; %s", mend)
		}
		return nil // The directory is new.
	}
	intact := func(key []byte) bool {
		value, sum := b.Get(key), lookup(sums, key)
		return value == nil && sum == nil || value != nil && bytes.Equal(sum, checksum(key, value))
	}
	// Every start of an earlier release changes the incarnation, and its offline commands change the membership.
	if sums == nil || !sealed(tx) && !(intact(keyIncarnation) && intact(keyMembership)) {
		return nil
	}
	// A key that the cursor finds and Get does not is out of order.
	for _, from := range []*bbolt.Bucket{b, sums} {
		c := from.Cursor()
		for key, _ := c.First(); key != nil; key, _ = c.Next() {
			if from.Get(key) == nil || !intact(key) && !bytes.Equal(key, keyTransaction) {
				return fmt.Errorf("the value %.40q is damaged: it does not match its checksum; %s", key, mend)
			}
		}
	}
	return nil
}

// lookup returns a value of a bucket, which may be nil.
func lookup(b *bbolt.Bucket, key []byte) []byte {
	if b == nil {
		return nil
	}
	return b.Get(key)
}

// emptyBucket replaces a bucket by an empty one.
func emptyBucket(tx *bbolt.Tx, name []byte) (*bbolt.Bucket, error) {
	if tx.Bucket(name) != nil {
		if err := tx.DeleteBucket(name); err != nil {
			return nil, err
		}
	}
	return tx.CreateBucket(name)
}
