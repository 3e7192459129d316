package pipe

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"time"

	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/text/release"
)

// request is the content of a line.
type request interface {
	// begin checks the request against the holds, and returns the rest of the call. Requests begin in the
	// order of their lines, with the server's mutex held.
	begin(*server, *call) (work, error)
}

// head is what all requests have.
type head struct {
	ID uint64 `json:"id"`
	Op string `json:"op"`
}

// newRequest returns an empty request for a call, or nil if there is no such call.
func newRequest(op string) request {
	switch op {
	case "acquire":
		return new(acquireRequest)
	case "keep":
		return new(keepRequest)
	case "complete":
		return new(completeRequest)
	case "release":
		return new(releaseRequest)
	case "cancel":
		return new(cancelRequest)
	case "note":
		return new(noteRequest)
	case "setNote":
		return new(setNoteRequest)
	case "leader":
		return new(leaderRequest)
	case "ready":
		return new(readyRequest)
	case "ping":
		return new(pingRequest)
	}
	return nil
}

var errNull = errors.New("it is null: give it a value, or leave the field out")

var (
	// strict refuses whatever a call would ignore. A job whose key is ignored runs at every start.
	strict           = json.JoinOptions(json.RejectUnknownMembers(true), json.WithUnmarshalers(json.UnmarshalFromFunc(refuseNull)))
	strictButForText = json.JoinOptions(strict, jsontext.AllowInvalidUTF8(true))
	// lenient finds the head of a line that strict refuses, so that the error reaches its caller.
	lenient = json.JoinOptions(jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
)

func refuseNull(d *jsontext.Decoder, _ any) error {
	if d.PeekKind() == 'n' {
		return errNull
	}
	return errors.ErrUnsupported // The value is read as usual.
}

// parse reads a line. With an error, the ID is 0 unless it stands before the first mistake in the syntax.
func parse(line []byte) (id uint64, _ request, _ error) {
	var h head
	err := json.Unmarshal(line, &h, lenient)
	switch {
	case err != nil:
		return h.ID, nil, unreadable(h.Op, err)
	case h.ID == 0:
		return 0, nil, invalid(`the request needs an "id", which is a positive integer`)
	case h.Op == "":
		return h.ID, nil, invalid(`the request needs an "op", such as "acquire"`)
	}

	r := newRequest(h.Op)
	if r == nil {
		return h.ID, nil, fault.Errorf(errUnsupported, "conch %s does not know the call %.40q", release.Number, h.Op)
	}
	options := strict
	if h.Op == "release" { // A failure that was cut inside a character must not keep the lock held.
		options = strictButForText
	}
	err = json.Unmarshal(line, r, options)
	if err != nil {
		return h.ID, nil, unreadable(h.Op, err)
	}
	return h.ID, r, nil
}

// idOf returns the ID at the start of a line that is cut off, or 0.
func idOf(start []byte) uint64 {
	id, _, _ := parse(start)
	return id
}

// unreadable words an error of package json for a programmer who knows no Go.
func unreadable(op string, err error) error {
	wrong, isJSON := errors.AsType[*json.SemanticError](err)
	if !isJSON {
		return invalid("the line is not JSON in UTF-8: %.200s", strings.TrimPrefix(err.Error(), "jsontext: "))
	}

	field := wrong.JSONPointer.LastToken()
	switch {
	case errors.Is(err, json.ErrUnknownName):
		return fault.Errorf(errUnsupported, "conch %s does not know the field %.40q of %s", release.Number, field, op)
	case field == "":
		return invalid("the line is not a JSON object")
	case errors.Is(err, errNull), wrong.GoType == reflect.TypeFor[duration]():
		return invalid("%q: %v", field, wrong.Err)
	}
	return invalid("%q must be %s", field, describe(wrong.GoType))
}

func describe(t reflect.Type) string {
	switch t.Kind() {
	case reflect.String:
		return "a text"
	case reflect.Bool:
		return "true or false"
	}
	return "a positive integer"
}

// duration is a number of milliseconds, or a text such as "5m".
type duration time.Duration

// UnmarshalJSON implements json.Unmarshaler.
func (d *duration) UnmarshalJSON(data []byte) error {
	var value any
	_ = json.Unmarshal(data, &value) // A number that is too large is refused below.

	switch v := value.(type) {
	case float64:
		if ns := v * float64(time.Millisecond); math.Abs(ns) < math.MaxInt64 {
			*d = duration(ns)
			return nil
		}
	case string:
		length, err := period.ParseDuration(v)
		if err == nil && hasUnit(v) {
			*d = duration(length)
			return nil
		}
	}
	return fmt.Errorf(`%.40s is no duration: use a number of milliseconds, or a text with a unit, such as "5m"`, data)
}

// hasUnit reports whether a text is more than a number. A flag would take such a text for seconds, while
// a number here means milliseconds.
func hasUnit(text string) bool { return strings.Trim(text, "+-0123456789.") != "" }
