package state

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
)

// bbolt trusts the structure of its file. With one wrong bit there, it may follow a wild pointer, loop
// until it runs out of memory, or silently undo the latest transaction. Its own Tx.Check does the same.
// So this file checks the structure first, with bounds. It follows version 2 of bbolt's format, whose
// numbers are in the machine's byte order.

const (
	headerSize  = 16 // A page begins with its ID (8 bytes), type (2), number of elements (2) and of further pages (4).
	elementSize = 16
	bucketSize  = 16 // A bucket begins with the ID of its root page (8 bytes). If that is 0, its only page follows.
	metaSize    = 56 // The FNV-1a hash of these bytes follows them.

	branchPage   = 0x01
	leafPage     = 0x02
	freelistPage = 0x10
)

var errStructure = errors.New("its pages do not fit together")

func uint16At(b []byte, at int) uint64 { return uint64(binary.NativeEndian.Uint16(b[at:])) }
func uint32At(b []byte, at int) uint64 { return uint64(binary.NativeEndian.Uint32(b[at:])) }
func uint64At(b []byte, at int) uint64 { return binary.NativeEndian.Uint64(b[at:]) }

// pages is a walk through a bbolt file that visits each page at most once.
type pages struct {
	file io.ReaderAt
	size uint64 // of a page, in bytes
	seen []bool // by ID
}

// checkPages returns what is wrong with the structure of a bbolt file, or nil.
func checkPages(file io.ReaderAt, fileSize, pageSize uint64) error {
	var latest []byte
	for id := range uint64(2) {
		meta := make([]byte, metaSize+8)
		if _, err := file.ReadAt(meta, int64(id*pageSize+headerSize)); err != nil {
			return err
		}
		sum := fnv.New64a()
		sum.Write(meta[:metaSize])
		if sum.Sum64() != uint64At(meta, metaSize) {
			return errors.New("a header does not match its checksum")
		}
		if latest == nil || uint64At(meta, 48) > uint64At(latest, 48) { // This is the ID of the transaction.
			latest = meta
		}
	}
	root, freelist, count := uint64At(latest, 16), uint64At(latest, 32), uint64At(latest, 40)
	if count > fileSize/pageSize {
		return fmt.Errorf("it ends after %d of %d bytes", fileSize, count*pageSize)
	}
	p := pages{file, pageSize, make([]bool, count)}
	if err := p.checkTree(root); err != nil {
		return err
	}
	return p.checkFreelist(freelist)
}

// claim reports whether an ID is that of a data page that nothing else has used.
func (p pages) claim(id uint64) bool {
	if id < 2 || id >= uint64(len(p.seen)) || p.seen[id] {
		return false
	}
	p.seen[id] = true
	return true
}

// read claims and returns a page, together with the further pages that belong to it.
func (p pages) read(id uint64) ([]byte, error) {
	if !p.claim(id) {
		return nil, errStructure
	}
	page := make([]byte, p.size)
	if _, err := p.file.ReadAt(page, int64(id*p.size)); err != nil {
		return nil, err
	}
	more := uint32At(page, 12)
	for i := range more {
		if !p.claim(id + 1 + i) {
			return nil, errStructure
		}
	}
	if uint64At(page, 0) != id {
		return nil, errStructure
	}
	page = append(page, make([]byte, more*p.size)...)
	_, err := p.file.ReadAt(page[p.size:], int64((id+1)*p.size))
	return page, err
}

// checkTree checks a page of keys, and all pages below it.
func (p pages) checkTree(id uint64) error {
	page, err := p.read(id)
	if err != nil {
		return err
	}
	return p.checkElements(page)
}

func (p pages) checkElements(page []byte) (err error) {
	kind, count := uint16At(page, 8), int(uint16At(page, 10))
	if kind != leafPage && (kind != branchPage || count == 0) || headerSize+count*elementSize > len(page) {
		return errStructure
	}
	for i := 0; i < count && err == nil; i++ {
		if element := page[headerSize+i*elementSize:]; kind == branchPage {
			err = p.checkBranch(element)
		} else {
			err = p.checkLeaf(element)
		}
	}
	return err
}

// checkBranch checks an element, which is followed by the rest of its page. It has the offset and
// length of a key, and the ID of a page.
func (p pages) checkBranch(element []byte) error {
	if uint32At(element, 0)+uint32At(element, 4) > uint64(len(element)) {
		return errStructure
	}
	return p.checkTree(uint64At(element, 8))
}

// checkLeaf checks an element, which is followed by the rest of its page. It has a flag for buckets,
// the offset and length of a key, and the length of the value that follows the key.
func (p pages) checkLeaf(element []byte) error {
	start := uint32At(element, 4) + uint32At(element, 8)
	end := start + uint32At(element, 12)
	if end > uint64(len(element)) || uint32At(element, 4) < elementSize {
		return errStructure
	}
	switch value := element[start:end]; {
	case uint32At(element, 0) == 0:
		return nil
	case len(value) == bucketSize:
		return p.checkTree(uint64At(value, 0))
	case len(value) >= bucketSize+headerSize && uint64At(value, 0) == 0:
		return p.checkElements(value[bucketSize:])
	}
	return errStructure
}

// checkFreelist checks that no free page is in use.
func (p pages) checkFreelist(id uint64) error {
	page, err := p.read(id)
	if err != nil {
		return err
	}
	count, ids := uint16At(page, 10), page[headerSize:]
	if count == 0xffff { // The number is too large for the header.
		count, ids = uint64At(ids, 0), ids[8:]
	}
	if uint16At(page, 8) != freelistPage || count > uint64(len(ids)/8) {
		return errStructure
	}
	for i := range int(count) {
		if !p.claim(uint64At(ids, 8*i)) {
			return errStructure
		}
	}
	return nil
}
