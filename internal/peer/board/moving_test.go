package board

import (
	"testing"
	"time"

	"github.com/conchlock/conch/internal/peer/node/lockview"
	"github.com/conchlock/conch/view"
)

func TestKeeperKeepsAMissingHolderOnlyWhileItMayArrive(t *testing.T) {
	t.Parallel()
	at := func(seconds int) time.Time { return time.Unix(1000+int64(seconds), 0) }
	with := func(seconds int, l view.Lock) view.View {
		l.Name = "x"
		return view.View{At: at(seconds), Locks: []view.Lock{l}}
	}
	lapsing := func(seconds, until int) view.View {
		return with(seconds, view.Lock{Lapsing: &view.Lapsing{Peer: "a", Until: at(until)}})
	}
	cutOff := view.View{At: at(60), Incomplete: "no answer", Blocked: "no majority", Silent: []view.Silent{{Peer: "a"}}}
	limitedRights := view.View{At: at(60), Incomplete: "you see only some locks", Silent: []view.Silent{{Peer: "a"}}}

	for name, c := range map[string]struct {
		views []view.View
		kept  bool
	}{
		"no report has it yet":       {[]view.View{{At: at(1)}}, true},
		"it does not arrive":         {[]view.View{{At: at(1)}, {At: at(2)}}, false},
		"its lease lasts":            {[]view.View{lapsing(1, 5), lapsing(4, 5)}, true},
		"the voters are ahead":       {[]view.View{lapsing(1, 5), {At: at(3)}}, true},
		"it was released on its way": {[]view.View{lapsing(1, 5), {At: at(2)}, {At: at(3)}}, false},
		"another lease is renewed":   {[]view.View{lapsing(1, 5), lapsing(5, 9)}, false},
		"it is dead":                 {[]view.View{lapsing(1, 5), with(2, view.Lock{Lapsing: &view.Lapsing{Peer: "a", Until: at(5), Dead: true}})}, false},
		"another one holds":          {[]view.View{with(1, view.Lock{Holder: &view.Holder{Peer: "b", Token: 8}})}, false},
		"the peer cannot tell":       {[]view.View{lapsing(1, 5), cutOff}, true},
		"rights hide other locks":    {[]view.View{lapsing(1, 5), limitedRights}, false},
	} {
		var k Keeper
		v := with(0, view.Lock{Holder: &view.Holder{Peer: "a", Token: 7}})
		k.Keep(&v, nil)
		for _, v = range c.views {
			k.Keep(&v, func(string, *view.Holder) bool { return true })
		}
		h := v.Lock("x").Holder
		if kept := h != nil && h.Token == 7 && h.Silent; kept != c.kept {
			t.Errorf("%s: the holder is %+v", name, h)
		}
	}
}

func TestWhichHoldersMayMove(t *testing.T) {
	t.Parallel()
	now := time.Now()
	says := func(s lockview.LockState) report {
		s.Name = "x"
		return report{Report: Report{Locks: []lockview.LockState{s}}, peer: "a"}
	}
	for name, c := range map[string]struct {
		after report
		moves bool
	}{
		"released":               {says(lockview.LockState{}), false},
		"let go":                 {says(lockview.LockState{LetGo: true, Moving: []uint64{7}}), true},
		"resumed elsewhere":      {says(lockview.LockState{Moving: []uint64{7}}), true},
		"another one was let go": {says(lockview.LockState{LetGo: true, Moving: []uint64{8}}), false},
		"dead":                   {says(lockview.LockState{LetGo: true, LetGoDead: true}), false},
		"its peer has restarted": {report{peer: "a", from: 2}, true},
	} {
		mayMove := movesBetween([]report{{peer: "a"}}, []report{c.after}, now)
		if moves := mayMove("x", &view.Holder{Peer: "a", Token: 7, Deadline: now.Add(time.Second)}); moves != c.moves {
			t.Errorf("%s: may move is %v", name, moves)
		}
	}
}
