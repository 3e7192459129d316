package msg

import (
	"strconv"

	"github.com/conchlock/conch/algo"
)

// recall writes the number of a memo. Its text belongs to users.
func recall(dst []algo.Field, m *Recall) []algo.Field {
	switch {
	case m == nil:
		return dst
	case m.Kind == Unknown:
		return append(dst, algo.Field{Key: "memo", Value: "unknown"})
	case m.Kind == Full:
		return append(dst, algo.Field{Key: "memo", Value: "no room"})
	}
	return number(dst, "memo", uint64(m.Number))
}

// sharers writes how many may be inside without the token, if any.
func sharers(dst []algo.Field, list []Sharer) []algo.Field {
	if len(list) == 0 {
		return dst
	}
	return number(dst, "inside", uint64(len(list)))
}

func stamp(dst []algo.Field, key string, s algo.Stamp) []algo.Field {
	return append(dst, algo.Field{Key: key, Value: s.String()})
}

func number(dst []algo.Field, key string, n uint64) []algo.Field {
	return append(dst, algo.Field{Key: key, Value: strconv.FormatUint(n, 10)})
}
