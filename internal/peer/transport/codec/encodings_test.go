package codec

import (
	"reflect"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/conchlock/conch/internal/peer/node"
)

// encodings returns unusual encodings of frames, each followed by the usual one.
func encodings() map[string][2]string {
	in := func(id protowire.Number, body string) string {
		return string(protowire.AppendString(protowire.AppendTag(nil, id, protowire.BytesType), body))
	}
	packet := func(fields string) string { return in(batchPackets, "\x08\x01"+in(3, "x")+fields) }
	batch := func(fields string) string { return in(frameBatch, packet(fields)) }
	term := "\x08\x01" + in(2, "a")
	renew := func(fields string) string { return batch(in(19, in(1, term)+fields)) }
	want, token, beat := in(12, ""), in(13, ""), in(frameBeat, "")
	return map[string][2]string{
		"fields in another order":   {renew(in(5, "\x07") + "\x10\x01"), renew("\x10\x01" + in(5, "\x07"))},
		"list that is not packed":   {renew("\x28\x07\x28\x08"), renew(in(5, "\x07\x08"))},
		"packed list in two pieces": {renew(in(5, "\x07") + in(5, "\x08")), renew(in(5, "\x07\x08"))},
		"empty list written out":    {renew(in(5, "")), renew("")},
		"number given twice":        {renew("\x10\x01\x10\x02"), renew("\x10\x02")},
		"padded number":             {renew("\x10\x82\x80\x00"), renew("\x10\x02")},
		"field of another type":     {renew(in(2, "")), renew("")},
		"unknown group":             {renew("\x7b\x08\x01\x7c"), renew("")},
		"message in two pieces":     {renew(in(1, "\x18\x05")), batch(in(19, in(1, term+"\x18\x05")))},
		"empty string written out":  {batch(in(24, in(1, ""))), batch(in(24, ""))},
		"two messages in a packet":  {batch(want + token), batch(token)},
		"batch in two pieces":       {batch(want) + batch(token), in(frameBatch, packet(want)+packet(token))},
		"batch after a beat":        {beat + batch(want), batch(want)},
		"beat after a batch":        {batch(want) + beat, beat},
	}
}

func TestEncodings(t *testing.T) {
	for name, frames := range encodings() {
		want, wantBatch, err := new(Coder).decode(nil, []byte(frames[1]))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got, isBatch, err := new(Coder).Decode(nil, []byte(frames[0]))
		if err != nil || isBatch != wantBatch || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, %v, %v; want %v, %v", name, got, isBatch, err, want, wantBatch)
		}
	}
}

// FuzzEncodings checks that whatever protobuf reads as a Frame means the same as its usual encoding.
func FuzzEncodings(f *testing.F) {
	for _, frames := range encodings() {
		f.Add([]byte(frames[0]))
	}
	for _, p := range samples() {
		f.Add(new(Coder).Encode(nil, []node.Packet{p}))
	}
	f.Fuzz(func(t *testing.T, frame []byte) {
		usual, ok := normalize(frame)
		if !ok {
			return
		}
		want, wantBatch, wantErr := new(Coder).decode(nil, usual)
		got, isBatch, err := new(Coder).Decode(nil, frame)
		if (err == nil) != (wantErr == nil) || isBatch != wantBatch || !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, %v, %v; want %v, %v, %v", got, isBatch, err, want, wantBatch, wantErr)
		}
	})
}
