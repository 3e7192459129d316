package history

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/internal/trace"
)

// numberMax is the largest number that JSON keeps everywhere (2^53 - 1).
const numberMax = uint64(algo.MaxTime)

// errTorn says that a line ends before its object does, as when its writer
// was killed in the middle of it.
var errTorn = errors.New("the line is not finished")

// decoder reads lines of a trace. It is strict: what AppendEvent could not
// have meant is an error, and so is a field or an event that it does not
// know, because a later version may have given it a meaning on which a
// verdict depends. The order of fields and the space between them are free.
// It keeps the strings that come again and again.
type decoder struct {
	line  []byte
	input bytes.Buffer
	json  jsontext.Decoder
	kept  map[string]string
	brief bool // skip the algorithm's fields
}

// keptMax bounds how many strings a decoder keeps.
const keptMax = 1 << 14

// decode reads one line, without its line end, into r.
func (d *decoder) decode(line []byte, r *Line) error {
	// An algorithm may repeat a field of its own. Method string checks for UTF-8, because the
	// check of the library also refuses half of an escaped surrogate pair.
	d.line, d.input = line, *bytes.NewBuffer(line)
	d.json.Reset(&d.input, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

	r.Event = trace.Event{}
	r.message = trace.Message{Fields: r.message.Fields[:0]}
	var seen uint
	err := d.object(func(key []byte) error { return d.eventField(key, r, &seen) })
	if err != nil {
		return err
	}
	if rest := d.unread(); len(rest) > 0 {
		return fmt.Errorf("something follows the object: %q", excerpt(rest))
	}

	for i, name := range [...]string{"ts", "peer", "incarnation", "clock", "event"} {
		if seen&(1<<i) == 0 {
			return fmt.Errorf("%s is missing", name)
		}
	}
	return valid(&r.Event, seen&sawToken != 0)
}

const sawToken = 1 << 6

func (d *decoder) eventField(key []byte, r *Line, seen *uint) error {
	var bit uint
	var err error
	switch string(key) {
	case "ts":
		bit, err = 0, d.time(r)
	case "peer":
		bit, err = 1, d.word((*string)(&r.Peer))
	case "incarnation":
		bit, err = 2, d.number((*uint64)(&r.Incarnation))
	case "clock":
		bit, err = 3, d.number((*uint64)(&r.Clock))
	case "event":
		bit, err = 4, d.kind(r)
	case "lock":
		bit, err = 5, d.word(&r.Lock)
	case "token":
		bit, err = 6, d.number((*uint64)(&r.Token))
	case "other":
		bit, err = 7, d.word((*string)(&r.Other))
	case "reason":
		bit, err = 8, d.word(&r.Reason)
	case "message":
		bit, err = 9, d.message(r)
	case "lease":
		bit, err = 10, d.duration(&r.Lease)
	case "algorithm":
		bit, err = 11, d.word(&r.Algorithm)
	case "lowest":
		bit, err = 12, d.number((*uint64)(&r.Lowest))
	case "share":
		bit, err = 13, d.share(&r.Share)
	case "waited":
		bit, err = 14, d.duration(&r.Waited)
	case "hidden":
		bit, err = 15, d.bool(&r.Hidden)
	case "owner":
		bit, err = 16, d.word(&r.Owner)
	default:
		return fmt.Errorf("field %q is unknown", excerpt(key))
	}
	return twice(err, key, seen, bit)
}

// twice returns err or, if bit is set in seen already, one of its own.
func twice(err error, key []byte, seen *uint, bit uint) error {
	if err == errTorn {
		return err
	}
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	if *seen&(1<<bit) != 0 {
		return fmt.Errorf("%s is there twice", key)
	}
	*seen |= 1 << bit
	return nil
}

func (d *decoder) message(r *Line) error {
	r.Message = &r.message
	var seen uint
	if err := d.object(func(key []byte) error { return d.messageField(key, &r.message, &seen) }); err != nil {
		return err
	}
	for i, name := range [...]string{"id", "kind", "from", "to", "clock"} {
		if seen&(1<<i) == 0 {
			return fmt.Errorf("%s is missing", name)
		}
	}
	return nil
}

func (d *decoder) messageField(key []byte, m *trace.Message, seen *uint) error {
	var bit uint
	var err error
	switch string(key) {
	case "id":
		bit, err = 0, d.id(m)
	case "kind":
		bit, err = 1, d.word(&m.Kind)
	case "from":
		bit, err = 2, d.word((*string)(&m.From))
	case "to":
		bit, err = 3, d.word((*string)(&m.To))
	case "clock":
		bit, err = 4, d.number((*uint64)(&m.Clock))
	case "upkeep":
		bit, err = 5, d.bool(&m.Upkeep)
	default:
		return d.messageExtra(key, m)
	}
	return twice(err, key, seen, bit)
}

// messageExtra reads what the algorithm says.
func (d *decoder) messageExtra(key []byte, m *trace.Message) error {
	value, err := d.string()
	if err != nil || d.brief {
		return err
	}
	if n := len(key) - 1; n > 0 && key[n] == '_' && trace.ReservedField(key[:n]) {
		key = key[:n]
	}
	m.Fields = append(m.Fields, algo.Field{Key: d.keep(key), Value: string(value)})
	return nil
}

// object reads an object and calls field after each key, with d before the value.
func (d *decoder) object(field func(key []byte) error) error {
	if err := d.expect("{", "a {"); err != nil {
		return err
	}
	if _, err := d.json.ReadToken(); err != nil {
		return d.syntaxError(err)
	}

	for d.json.PeekKind() != jsontext.KindEndObject {
		key, err := d.string()
		if err != nil {
			return err
		}
		if err := field(key); err != nil {
			return err
		}
	}

	if _, err := d.json.ReadToken(); err != nil {
		return d.syntaxError(err)
	}
	return nil
}

// expect refuses a next value whose [jsontext.Kind] is not among kinds. It leaves bad syntax to the
// next read, whose error says more.
func (d *decoder) expect(kinds, wanted string) error {
	kind := d.json.PeekKind()
	if kind == jsontext.KindInvalid || strings.IndexByte(kinds, byte(kind)) >= 0 {
		return nil
	}
	return fmt.Errorf("there should be %s here: %q", wanted, excerpt(bytes.TrimLeft(d.unread(), ",: ")))
}

// value reads a value of one of the kinds, and returns it as it stands in the line.
func (d *decoder) value(kinds, wanted string) ([]byte, error) {
	if err := d.expect(kinds, wanted); err != nil {
		return nil, err
	}
	value, err := d.json.ReadValue()
	if err != nil {
		return nil, d.syntaxError(err)
	}

	// The library's slice is valid only until the next read.
	end := int(d.json.InputOffset())
	return d.line[end-len(value) : end], nil
}

// unread returns the rest of the line, without leading space.
func (d *decoder) unread() []byte {
	return bytes.TrimLeft(d.line[d.json.InputOffset():], " \t\r")
}

// syntaxError returns errTorn if the library has reached the end of the line. Otherwise, it adds the
// text at which the library has stopped.
func (d *decoder) syntaxError(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		return errTorn
	}
	if bad, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return fmt.Errorf("%w: %q", bad.Err, excerpt(d.line[bad.ByteOffset:]))
	}
	return err
}

// string reads a string. The result is good until the next line.
func (d *decoder) string() ([]byte, error) {
	quoted, err := d.value(`"`, "a string")
	if err != nil {
		return nil, err
	}

	text := quoted[1 : len(quoted)-1]
	if !utf8.Valid(text) {
		return nil, fmt.Errorf("%.60q is no UTF-8", text) // An excerpt would drop the bad bytes.
	}
	if bytes.IndexByte(text, '\\') >= 0 {
		text, _ = jsontext.AppendUnquote(nil, quoted) // It only fails for half of a pair, which becomes U+FFFD.
	}
	return text, nil
}

// word reads a string that is likely to come again.
func (d *decoder) word(s *string) error {
	b, err := d.string()
	if err != nil {
		return err
	}
	*s = d.keep(b)
	return nil
}

func (d *decoder) keep(b []byte) string {
	if s, ok := d.kept[string(b)]; ok {
		return s
	}
	s := string(b)
	if d.kept == nil {
		d.kept = make(map[string]string)
	}
	if len(d.kept) < keptMax {
		d.kept[s] = s
	}
	return s
}

// number reads a whole number below 2^53.
func (d *decoder) number(n *uint64) error {
	text, err := d.value("0", "a whole number")
	if err != nil {
		return err
	}

	*n, err = strconv.ParseUint(string(text), 10, 64)
	if *n > numberMax { // A number that overflows is read as the largest one.
		return fmt.Errorf("%s is above 2^53-1", excerpt(text))
	}
	if err != nil {
		return fmt.Errorf("there should be a whole number here: %q", excerpt(text))
	}
	return nil
}

// duration reads one in nanoseconds.
func (d *decoder) duration(to *time.Duration) error {
	var n uint64
	err := d.number(&n)
	*to = time.Duration(n)
	return err
}

func (d *decoder) share(s *algo.Share) error {
	text, err := d.string()
	if err == nil {
		*s, err = algo.ParseShare(string(text))
	}
	return err
}

func (d *decoder) bool(b *bool) error {
	text, err := d.value("tf", "true or false")
	*b = string(text) == "true"
	return err
}

// time reads the wall clock, in UTC.
func (d *decoder) time(r *Line) error {
	b, err := d.string()
	if err != nil {
		return err
	}
	if len(b) == 0 || b[len(b)-1] != 'Z' || r.At.UnmarshalText(b) != nil {
		return fmt.Errorf("%q is not a time like 2026-11-23T10:00:00.000000001Z", excerpt(b))
	}
	return nil
}

func (d *decoder) kind(r *Line) error {
	b, err := d.string()
	if err != nil {
		return err
	}
	var known bool
	if r.Kind, known = trace.KindNamed(b); !known {
		return fmt.Errorf("%q is unknown", excerpt(b))
	}
	return nil
}

// id reads FROM-INCARNATION-NUMBER.
func (d *decoder) id(m *trace.Message) error {
	b, err := d.string()
	if err != nil {
		return err
	}
	rest, number, ok := cutNumber(b)
	name, incarnation, ok2 := cutNumber(rest)
	if !ok || !ok2 {
		return fmt.Errorf("%q is not like a-1-42", excerpt(b))
	}
	m.ID = trace.MessageID{From: algo.PeerName(d.keep(name)), Incarnation: algo.Incarnation(incarnation), Number: number}
	return nil
}

// cutNumber cuts "-NUMBER" off the end of b.
func cutNumber(b []byte) (rest []byte, n uint64, ok bool) {
	dash := bytes.LastIndexByte(b, '-')
	if dash < 0 || len(b)-dash-1 > 16 || len(b)-dash-1 == 0 {
		return nil, 0, false
	}
	for _, c := range b[dash+1:] {
		if c < '0' || '9' < c {
			return nil, 0, false
		}
		n = n*10 + uint64(c-'0')
	}
	canonical := b[dash+1] != '0' || len(b) == dash+2
	return b[:dash], n, canonical && n <= numberMax
}

// excerpt makes what is quoted in an error fit a line.
func excerpt(b []byte) string { return words.Shorten(string(b), 60) }
