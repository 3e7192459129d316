package gate_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/conchlock/conch"
)

// A note whose write has failed can disappear after a holder has read it, unless that holder writes it again.
func TestOnlyAWriteDecidesAFailedWrite(t *testing.T) {
	t.Parallel()
	for again, want := range map[bool]string{false: "old", true: "failed"} {
		t.Run(fmt.Sprint(again), func(t *testing.T) {
			run(t, func(c cluster) {
				holdWith := func(peer, want string) *conch.Hold {
					pass(3 * ttl)
					h := c.lock(c.at(peer))
					if note, err := h.Note(c.soon()); string(note) != want {
						c.t.Fatalf("%s reads %q, want %q: %v", peer, note, want, err)
					}
					return h
				}
				h := c.lock(c.at("a"), conch.Once("key"))
				c.want(h.SetNote(c.soon(), []byte("old")), nil)
				pass(time.Second)
				c.setFull(true, "b", "c")
				c.want(h.SetNote(c.soon(), []byte("failed")), conch.ErrNotesFull)
				c.want(h.Complete(c.soon()), conch.ErrNotesFull) // Only a stores this memo, which has the old note.
				c.want(h.Unlock(), nil)
				c.setFull(false, "b", "c")
				pass(3 * ttl)
				c.Cut("a")
				if h = holdWith("b", "failed"); again {
					c.want(h.SetNote(c.soon(), []byte("failed")), nil)
				}
				c.want(h.Unlock(), nil)
				c.Heal()
				holdWith("a", want)
			})
		})
	}
}
