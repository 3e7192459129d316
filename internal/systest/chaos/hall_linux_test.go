package chaos

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/trace"
)

// halls are the locks that several clients hold at a time, and how much room each has.
var halls = map[string]int{"library": readers, "places": 3}

// readers is the room of a lock that any number can share.
const readers = 1 << 20

// hall is what the resource knows of such a lock. Like package fence, it refuses tokens that are
// smaller than the lowest one that may be inside.
type hall struct {
	lowest  uint64
	steps   []guestStep
	entered []time.Time // by peer: the last entry
}

// guest is a hold, as its client tells of it.
type guest struct {
	peer          int
	token, lowest uint64
	takes         int  // how much of the room
	refused       bool // something that it wrote
	good          bool // its Unlock has said that it lasted until then
}

// guestStep says that a client is inside from then on, or that it leaves.
type guestStep struct {
	*guest
	enters bool
}

// line takes a line of a client of a hall. The resource is locked.
func (h *hall) line(c *client, verb, arg string) (string, error) {
	switch verb {
	case "enter": // the last guest is the same hold if it was downgraded
		g := &guest{peer: c.peer}
		if _, err := fmt.Sscanf(arg, "%d/%d/%d", &g.token, &g.lowest, &g.takes); err != nil {
			return "", err
		}
		c.guests = append(c.guests, g)
		h.steps = append(h.steps, guestStep{g, true})
		h.lowest, h.entered[c.peer] = max(h.lowest, g.lowest), time.Now()
		c.r.tellWaiters()
	case "use":
		if g := c.guests[len(c.guests)-1]; g.token < h.lowest {
			g.refused = true
			return "refused", nil
		}
	case "exit":
		h.steps = append(h.steps, guestStep{c.guests[len(c.guests)-1], false})
	case "left":
		for _, g := range c.guests {
			g.good = arg == "unlocked"
		}
		c.guests = nil
	default:
		return "", fmt.Errorf("unknown in a hall")
	}
	return goOn, nil
}

// judgeHalls counts who was inside together, of those whose holds lasted until they left. There was
// room for all of them, and nothing that they wrote was refused.
func (a *arena) judgeHalls() {
	for _, name := range slices.Sorted(maps.Keys(halls)) {
		h := a.res.halls[name]
		wrong := complaints{a: a}
		room, taken, most, good, alone := halls[name], 0, 0, 0, 0
		for _, s := range h.steps {
			switch {
			case !s.good:
				continue
			case !s.enters:
				taken -= s.takes
				continue
			}
			if good++; s.takes == room {
				alone++
			}
			if taken += s.takes; taken > room {
				wrong.add("%s: %s entered with token %d, and then %d of %d were taken", name, a.peers[s.peer].name, s.token, taken, room)
			}
			if s.takes < room {
				most = max(most, taken)
			}
			if s.refused {
				wrong.add("%s: what %s wrote with token %d was refused, and yet its Unlock says that it held the lock", name, a.peers[s.peer].name, s.token)
			}
		}
		wrong.end()
		if alone == 0 || most < 2 {
			a.t.Errorf("%s: %d holds lasted, %d of them alone and at most %d together: this proves nothing", name, good, alone, most)
		}
		a.t.Logf("%s: %d holds lasted until they were unlocked, %d of them alone; the others took up to %d parts at a time", name, good, alone, most)
	}
}

// judgeAdmissions demands that sharers have entered on an ADMIT, so that the other verdicts cover it.
func (a *arena) judgeAdmissions() {
	events, err := history.MergeDir(a.traces, true)
	if err != nil {
		a.t.Error(err)
		return
	}
	received := make(map[algo.PeerName]algo.Time) // the step of each peer's latest ADMIT
	admitted := make(map[string]int)
	for e := range events.Events() {
		if e.Kind == trace.Receive && e.Message.Kind == "admit" {
			received[e.Peer] = e.Clock
		} else if e.Kind == trace.Enter && e.Clock == received[e.Peer] {
			admitted[e.Lock]++
		}
	}
	if a.t.Logf("sharers that entered on an ADMIT, by lock: %v", admitted); len(admitted) == 0 {
		a.t.Error("no sharer was admitted: this proves nothing about ADMIT")
	}
}
