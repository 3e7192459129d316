package memo

import (
	"bytes"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/view"
)

// Summary is a memo with only the runs that Job looks at.
type Summary struct {
	memo *Memo
	runs int // how many the whole memo lists
}

// IsJob is Memo.IsJob.
func (s Summary) IsJob() bool { return s.memo.IsJob() }

// BegunBy returns the token of the hold whose run has no result yet, or 0.
func (s Summary) BegunBy() algo.Token { return algo.Token(s.memo.kept.GetBegun().GetToken()) }

// Job is Memo.Job.
func (s Summary) Job(name string, holder algo.Token, now time.Time) view.Job {
	j := s.memo.Job(name, holder, now)
	j.Runs = s.runs
	return j
}

// These are the numbers of Memo.runs and Run.key.
const (
	runsField protowire.Number = 2
	keyField  protowire.Number = 1
)

// Summarize decodes a memo several times faster than Decode does, because it skips most runs. It keeps
// the newest, and of each kind of period the latest. The result does not refer to encoded.
func Summarize(encoded []byte) (s Summary, err error) {
	type run struct{ kind, key, field []byte }
	var latest []run
	var rest, newest []byte
	for len(encoded) > 0 {
		number, value, size := nextField(encoded)
		field := encoded[:size]
		if encoded = encoded[size:]; number != runsField {
			rest = append(rest, field...)
			continue
		}
		s.runs, newest = s.runs+1, field
		key := keyOf(value)
		_, kind, isPeriod := bytes.Cut(key, []byte("/"))
		switch i := slices.IndexFunc(latest, func(r run) bool { return bytes.Equal(r.kind, kind) }); {
		case !isPeriod:
		case i < 0:
			latest = append(latest, run{kind, key, field})
		case bytes.Compare(key, latest[i].key) > 0:
			latest[i] = run{kind, key, field}
		}
	}
	for _, r := range latest {
		if !bytes.Equal(r.field, newest) {
			rest = append(rest, r.field...)
		}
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

// keyOf returns the key of an encoded run.
func keyOf(run []byte) []byte {
	for len(run) > 0 {
		number, value, size := nextField(run)
		if number == keyField {
			return value
		}
		run = run[size:]
	}
	return nil
}
