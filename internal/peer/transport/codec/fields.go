package codec

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// A layout visits the fields of a protobuf message in the order of their numbers, and checks them.
// To encode, it is given the value. To decode, it is given the zero value and returns the result.
type layout[T any] func(c *Coder, m T) T

// field is one field as it is on the wire.
type field struct {
	id    protowire.Number
	kind  protowire.Type
	value uint64 // of a varint
	bytes []byte // of a string, a message or a packed list
}

// next takes the first field from b. It returns false at the end, and after an error.
func (c *Coder) next(b *[]byte, f *field) bool {
	if len(*b) == 0 || c.err != nil {
		return false
	}
	var n int
	if f.id, f.kind, n = protowire.ConsumeTag(*b); n > 0 {
		switch *b = (*b)[n:]; f.kind {
		case protowire.VarintType:
			f.value, n = protowire.ConsumeVarint(*b)
		case protowire.BytesType:
			f.bytes, n = protowire.ConsumeBytes(*b)
		default:
			n = protowire.ConsumeFieldValue(f.id, f.kind, *b)
		}
	}
	if n < 0 {
		c.err = fmt.Errorf("it is not protobuf: %w", protowire.ParseError(n))
		return false
	}
	*b = (*b)[n:]
	return true
}

// input is a string or a message that is being decoded.
type input struct {
	bytes       []byte
	scanned     bool
	seen, twice uint16    // a bit for each of fields
	fields      [12]field // by number; only the messages in a Packet have higher ones
	inner       *input    // reused for what is nested in it
}

// has reports whether the message that is being decoded has a field. Fields that no layout asks
// for are ignored, since later versions add some.
func (c *Coder) has(id protowire.Number) bool {
	in := c.in
	if !in.scanned {
		in.scanned, in.seen, in.twice = true, 0, 0
		var f field
		for b := in.bytes; c.next(&b, &f); {
			if int(f.id) < len(in.fields) {
				in.twice |= in.seen & (1 << f.id)
				in.seen |= 1 << f.id
				in.fields[f.id] = f
			}
		}
	}
	return in.seen&(1<<id) != 0
}

// single returns a field that the message has, and that is not a list.
func (c *Coder) single(id protowire.Number, kind protowire.Type) *field {
	f := &c.in.fields[id]
	if c.in.twice&(1<<id) != 0 || f.kind != kind {
		c.refuse("field %d comes twice, or has the wrong type", id)
	}
	return f
}

// refuse says what is wrong with the bytes that are being decoded. The first error counts.
func (c *Coder) refuse(format string, args ...any) {
	if c.decodes && c.err == nil {
		c.err = fmt.Errorf(format, args...)
	}
}

// integer visits a number that may have any value.
func integer[T ~uint64 | ~int64 | ~uint32](c *Coder, id protowire.Number, v *T) {
	if c.decodes && c.has(id) {
		*v = T(c.single(id, protowire.VarintType).value)
	} else if !c.decodes && *v != 0 {
		c.out = protowire.AppendVarint(protowire.AppendTag(c.out, id, protowire.VarintType), uint64(*v))
	}
}

func boolean(c *Coder, id protowire.Number, v *bool) {
	n := protowire.EncodeBool(*v)
	integer(c, id, &n)
	*v = n != 0
}

// text is the layout of a string that may have any bytes.
func text(c *Coder, s string) string {
	if c.decodes {
		return string(c.in.bytes)
	}
	c.out = append(c.out, s...)
	return s
}

// put encodes a string or a message.
func put[T any](c *Coder, id protowire.Number, m T, visit layout[T]) {
	c.out = append(protowire.AppendTag(c.out, id, protowire.BytesType), 0) // most lengths take one byte
	start := len(c.out)
	visit(c, m)
	if n := len(c.out) - start; n < 0x80 {
		c.out[start-1] = byte(n)
	} else {
		c.out = slices.Replace(c.out, start-1, start, protowire.AppendVarint(make([]byte, 0, 10), uint64(n))...)
	}
}

// get decodes a string or a message. An error in it gets the name in front, if there is one.
func get[T any](c *Coder, name string, b []byte, visit layout[T]) (m T) {
	if c.err != nil {
		return m
	}
	outer := c.in
	if outer.inner == nil {
		outer.inner = new(input)
	}
	c.in = outer.inner
	c.in.bytes, c.in.scanned = b, false
	m = visit(c, m)
	c.in = outer
	if c.err != nil && name != "" {
		c.err = fmt.Errorf("%s: %w", name, c.err)
	}
	return m
}

// required visits a string or a message that has to be there.
func required[T any](c *Coder, id protowire.Number, name string, v *T, visit layout[T]) {
	if !c.decodes {
		put(c, id, *v, visit)
	} else if c.has(id) {
		*v = get(c, name, c.single(id, protowire.BytesType).bytes, visit)
	} else {
		c.refuse("%s: it is missing", name)
	}
}

// optional visits a string or a message that is left out if it is zero.
func optional[T comparable](c *Coder, id protowire.Number, name string, v *T, visit layout[T]) {
	var zero T
	if c.decodes && c.has(id) || *v != zero {
		required(c, id, name, v, visit)
	}
}

// repeated visits a list of at most limit strings or messages.
func repeated[S ~[]T, T any](c *Coder, id protowire.Number, name string, list *S, limit int, visit layout[T]) {
	if !c.decodes {
		for _, m := range *list {
			put(c, id, m, visit)
		}
		return
	}
	var f field
	for b := c.in.bytes; c.has(id) && c.next(&b, &f); {
		switch {
		case f.id != id:
		case f.kind != protowire.BytesType:
			c.refuse("%s: it has the wrong type", name)
		case len(*list) == limit:
			c.refuse("%s: more than %d are named", name, limit)
		case *list == nil:
			*list = append(make(S, 0, 4), get(c, name, f.bytes, visit))
		default:
			*list = append(*list, get(c, name, f.bytes, visit))
		}
	}
}

// sorted refuses a list whose keys do not grow from each element to the next.
func sorted[T any, K ~string | ~uint64](c *Coder, name string, list []T, key func(T) K) {
	for i := 1; c.decodes && i < len(list); i++ {
		if key(list[i-1]) >= key(list[i]) {
			c.refuse("%s: the list is not sorted, or has an entry twice", name)
			return
		}
	}
}

func itself[T any](v T) T { return v }
