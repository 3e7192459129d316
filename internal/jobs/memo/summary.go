package memo

import (
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/view"
)

// Summary has only those parts of a memo that Job looks at.
type Summary struct {
	memo      *Memo // with only the newest run
	successes []success
}

// IsJob reports whether the lock remembers anything about runs, or is paused.
func (s Summary) IsJob(now time.Time) bool { return s.memo.IsJob() || s.memo.pause(now) != nil }

// BegunBy returns the token of the hold whose run has no result yet, or 0.
func (s Summary) BegunBy() algo.Token { return algo.Token(s.memo.kept.GetBegun().GetToken()) }

// Job is Memo.Job.
func (s Summary) Job(name string, holder algo.Token, now time.Time) view.Job {
	j, _ := s.memo.job(name, holder, now, s.successes)
	return j
}

// These are the numbers of Memo.runs, Run.key, Run.at and Timestamp.seconds.
const (
	runsField    protowire.Number = 2
	keyField     protowire.Number = 1
	atField      protowire.Number = 3
	secondsField protowire.Number = 1
)

// Summarize decodes a memo several times faster than Decode does, because it reads only the key and
// the time of all runs but the newest. The result does not refer to encoded.
func Summarize(encoded []byte) (s Summary, err error) {
	var rest, newest []byte
	for len(encoded) > 0 {
		number, run, size := nextField(encoded)
		field := encoded[:size]
		if encoded = encoded[size:]; number != runsField {
			rest = append(rest, field...)
			continue
		}
		newest = field
		s.successes = append(s.successes, success{string(fieldOf(run, keyField)), timeOf(fieldOf(run, atField))})
	}
	s.memo, err = Decode(append(rest, newest...))
	return s, err
}

// nextField returns the size of the first field of a message and, if it holds bytes, its number and
// those. What cannot be read counts as one field.
func nextField(message []byte) (number protowire.Number, value []byte, size int) {
	number, kind, tag := protowire.ConsumeTag(message)
	switch {
	case tag < 0:
	case kind == protowire.BytesType:
		if value, size = protowire.ConsumeBytes(message[tag:]); size >= 0 {
			return number, value, tag + size
		}
	default:
		if size = protowire.ConsumeFieldValue(number, kind, message[tag:]); size >= 0 {
			return 0, nil, tag + size
		}
	}
	return 0, nil, len(message)
}

// fieldOf returns the bytes of a field of an encoded message, or nil.
func fieldOf(message []byte, want protowire.Number) []byte {
	for len(message) > 0 {
		number, value, size := nextField(message)
		if number == want {
			return value
		}
		message = message[size:]
	}
	return nil
}

// timeOf returns an encoded Timestamp in whole seconds, which come first in it.
func timeOf(timestamp []byte) time.Time {
	var seconds uint64
	if number, kind, tag := protowire.ConsumeTag(timestamp); number == secondsField && kind == protowire.VarintType {
		seconds, _ = protowire.ConsumeVarint(timestamp[tag:])
	}
	return time.Unix(int64(seconds), 0)
}
