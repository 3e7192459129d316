package holdlog

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"hash/crc32"
	"strconv"
	"time"
)

// This file turns entries into lines and back, and finds the lines that are damaged.

const (
	// A line ends with its checksum, between these two texts.
	beforeSum, afterSum = `,"sum":"`, `"}`
	sumSize             = len(beforeSum) + 2*crc32.Size + len(afterSum)
)

// encode returns the lines for the routine entries of a list, or for the others.
func encode(list []Entry, routine bool) (text []byte) {
	for _, e := range list {
		if e.Routine != routine {
			continue
		}
		object, err := json.Marshal(e)
		if err != nil { // The year is above 9999.
			continue
		}

		body := object[:len(object)-1]
		text = append(append(text, body...), beforeSum...)
		text = append(appendSum(text, body), afterSum+"\n"...)
	}
	return text
}

func appendSum(to, body []byte) []byte {
	var sum [crc32.Size]byte
	binary.BigEndian.PutUint32(sum[:], crc32.ChecksumIEEE(body))
	return hex.AppendEncode(to, sum[:])
}

// checkSum reports whether a line has a checksum, and whether that is right. Release 0.15 writes none.
func checkSum(line []byte) (hasSum, isRight bool) {
	line = bytes.TrimSuffix(line, []byte("\n"))
	body := line[:max(0, len(line)-sumSize)]
	sum, hasSum := bytes.CutPrefix(line[len(body):], []byte(beforeSum))
	want := append(appendSum(make([]byte, 0, sumSize), body), afterSum...)
	return hasSum, hasSum && bytes.Equal(sum, want)
}

// decode returns the entry of a line, unless the line is damaged.
func decode(line []byte) (_ Entry, ok bool) {
	hasSum, isRight := checkSum(line)
	if hasSum && !isRight {
		return Entry{}, false
	}

	// A later release may add fields and events. But it writes checksums, so without one they are damage.
	var stored struct {
		Entry
		Sum string `json:"sum"`
	}
	err := jsonv2.Unmarshal(line, &stored, jsonv2.RejectUnknownMembers(!hasSum))
	return stored.Entry, err == nil && (hasSum || stored.Event.isKnown())
}

// skim returns only At, Run, Shift, Lock and Kind of a line about a hold, at a fraction of the cost of decode.
// It fails for any other line, for one that may be damaged, and for a name with escaped characters.
func skim(line []byte) (e Entry, ok bool) {
	hasSum, isWhole := checkSum(line)
	if !hasSum {
		isWhole = jsontext.Value(line).IsValid()
	}
	lock, kind := field(line, `"lock":"`, '"'), field(line, `"kind":"`, '"')
	if !isWhole || len(lock) == 0 || len(kind) == 0 || bytes.ContainsRune(lock, '\\') {
		return e, false
	}

	var errRun error
	e.Run, errRun = strconv.ParseUint(string(field(line, `"run":`, ',')), 10, 64)
	errAt := e.At.UnmarshalText(field(line, `"ts":"`, '"'))
	if shift := field(line, `"shift_ms":`, ','); len(shift) > 0 {
		e.Shift, _ = strconv.ParseInt(string(shift), 10, 64) // The checksum vouches for it.
	}
	e.Lock, e.Kind = string(lock), string(kind)
	return e, errRun == nil && errAt == nil
}

// field returns the text between a key and a delimiter. A value cannot contain a key, because its quotes are escaped.
func field(line []byte, key string, delimiter byte) []byte {
	_, rest, _ := bytes.Cut(line, []byte(key))
	return rest[:max(0, bytes.IndexByte(rest, delimiter))]
}

// formatOf returns the format that the first line of a file names, or 0 if it is damaged.
func formatOf(line []byte) int {
	if hasSum, isRight := checkSum(line); hasSum && !isRight {
		return 0
	}
	var head struct {
		Format int `json:"format"`
	}
	_ = json.Unmarshal(line, &head)
	return head.Format
}

// shift returns Entry.Shift as a duration.
func (e *Entry) shift() time.Duration { return time.Duration(e.Shift) * time.Millisecond }
