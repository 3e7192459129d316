package chaos

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// noteOp is one operation on the note of a lock, as its holder saw it. Each note that is
// set is another one.
type noteOp struct {
	peer      int
	set       bool   // else the note was read
	note      string // empty for none
	call, ret int64  // ret is forever if it is not known whether the note was set
}

// register is a note that sees one operation after the other.
var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		o := input.(noteOp)
		return o.set || o.note == state, o.note
	},
}

// isRegular says whether every read has returned the last successful write, or one that began after it.
func isRegular(history []noteOp, atMost time.Duration) porcupine.CheckResult {
	began := map[string]int64{"": math.MinInt64} // by note
	var answered []porcupine.Operation
	for _, o := range history {
		if o.set {
			began[o.note] = o.call
		}
		if o.ret != forever {
			answered = append(answered, porcupine.Operation{ClientId: o.peer, Input: o, Call: o.call, Return: o.ret})
		}
	}
	regular := porcupine.Model{
		Init: func() any { return "" },
		Step: func(last, input, _ any) (bool, any) {
			o := input.(noteOp)
			if o.set {
				return true, o.note
			}
			at, written := began[o.note]
			return written && began[last.(string)] <= at && at <= o.ret, last
		},
	}
	return porcupine.CheckOperationsTimeout(regular, answered, atMost)
}

// isRegister says whether the operations of exclusive holds are regular and linearizable. The latter is
// more than Conch promises, but holds as long as every write replaces the note.
func isRegister(history []noteOp, atMost time.Duration) porcupine.CheckResult {
	if got := isRegular(history, atMost); got != porcupine.Ok {
		return got
	}
	seen := make(map[string]int64) // by note: when somebody had first read it
	for _, o := range history {
		if first, read := seen[o.note]; !o.set && (!read || o.ret < first) {
			seen[o.note] = o.ret
		}
	}
	var operations []porcupine.Operation
	for _, o := range history {
		if o.ret == forever {
			first, read := seen[o.note]
			if !read {
				continue // as if it came last
			}
			o.ret = max(first, o.call+1)
		}
		operations = append(operations, porcupine.Operation{ClientId: o.peer, Input: o, Call: o.call, Return: o.ret})
	}
	return porcupine.CheckOperationsTimeout(register, operations, atMost)
}

// heldOp is a noteOp of a lock that may have sharers.
type heldOp struct {
	noteOp
	token  uint64
	shared bool
}

// isSharedRegister is isRegister for a lock that may have sharers, whose reads need only be regular.
func isSharedRegister(history []heldOp, atMost time.Duration) porcupine.CheckResult {
	var all, exclusive []noteOp
	for _, o := range history {
		if all = append(all, o.noteOp); !o.shared {
			exclusive = append(exclusive, o.noteOp)
		}
	}
	if got := isRegular(all, atMost); got != porcupine.Ok {
		return got
	}
	return isRegister(exclusive, atMost)
}

// After a write of "a", sharers read one after the other.
func TestSharedRegister(t *testing.T) {
	type read struct {
		token uint64
		note  string
	}
	for _, c := range []struct {
		name    string
		written int64
		reads   []read
		want    porcupine.CheckResult
	}{
		{"an earlier sharer misses a failed write", forever, []read{{4, ""}, {5, "a"}, {4, ""}}, porcupine.Ok},
		{"a failed write turns up for a later sharer", forever, []read{{4, ""}, {5, "a"}}, porcupine.Ok},
		{"an earlier sharer misses a confirmed write", 2, []read{{5, "a"}, {4, ""}}, porcupine.Illegal},
		{"a later sharer misses a failed write", forever, []read{{4, "a"}, {5, ""}}, porcupine.Ok},
		{"a failed write turns up after a successful one", 2, []read{{4, "failed before"}}, porcupine.Illegal},
		{"a sharer reads what nobody has written", 2, []read{{4, "b"}}, porcupine.Illegal},
	} {
		history := []heldOp{{noteOp{0, true, "failed before", 0, forever}, 1, false}, {noteOp{0, true, "a", 1, c.written}, 1, false}}
		for i, r := range c.reads {
			history = append(history, heldOp{noteOp{1, false, r.note, int64(3 + 2*i), int64(4 + 2*i)}, r.token, true})
		}
		if got := isSharedRegister(history, time.Minute); got != c.want {
			t.Errorf("%s: %s", c.name, got)
		}
	}
}

// Histories that no register may show are refused, and those that one may are not.
func TestRegister(t *testing.T) {
	for _, c := range []struct {
		name string
		ops  []noteOp
		want porcupine.CheckResult
	}{
		{"nothing at first", []noteOp{{0, false, "", 1, 2}, {0, true, "a", 3, 4}, {1, false, "a", 5, 6}}, porcupine.Ok},
		{"a note is lost", []noteOp{{0, true, "a", 1, 2}, {1, false, "", 3, 4}}, porcupine.Illegal},
		{"an old note comes back", []noteOp{{0, true, "a", 1, 2}, {1, true, "b", 3, 4}, {2, false, "a", 5, 6}}, porcupine.Illegal},
		{"a note that was seen is lost", []noteOp{{0, true, "a", 1, forever}, {1, false, "a", 2, 3}, {2, false, "", 4, 5}}, porcupine.Illegal},
		{"nobody knows whether it was set", []noteOp{{0, true, "a", 1, forever}, {1, false, "", 2, 3}}, porcupine.Ok},
		{"it turns up late", []noteOp{{0, true, "a", 1, forever}, {1, false, "", 2, 3}, {2, false, "a", 4, 5}}, porcupine.Ok},
		{"it turns up after a successful write", []noteOp{{0, true, "a", 1, forever}, {1, true, "b", 2, 3}, {2, false, "a", 4, 5}}, porcupine.Illegal},
		{"it is seen before it is set", []noteOp{{1, false, "a", 1, 2}, {0, true, "a", 3, 4}}, porcupine.Illegal},
		{"and nobody confirms it", []noteOp{{1, false, "a", 1, 2}, {0, true, "a", 3, forever}}, porcupine.Illegal},
	} {
		if got := isRegister(c.ops, time.Minute); got != c.want {
			t.Errorf("%s: %s", c.name, got)
		}
	}
}

// TestRegisterFindsLosses takes one confirmed note out of a long history.
func TestRegisterFindsLosses(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		var history []noteOp
		for i := range 300 {
			now := int64(10 * i)
			history = append(history, noteOp{random.IntN(3), true, strconv.Itoa(i), now, now + 3}, noteOp{random.IntN(3), false, strconv.Itoa(i), now + 4, now + 7})
		}
		if got := isRegister(history, time.Minute); got != porcupine.Ok {
			t.Fatalf("seed %d: %s", seed, got)
		}
		at := 1 + 2*(1+random.IntN(298))
		broken := slices.Clone(history)
		broken[at].note = history[at-2].note
		if got := isRegister(broken, time.Minute); got != porcupine.Illegal {
			t.Errorf("seed %d, note %d is lost: %s", seed, at, got)
		}
	}
}
