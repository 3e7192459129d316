package check

import (
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
	"github.com/conchlock/conch/internal/trace"
)

func (s *scene) resume(peer algo.PeerName, token algo.Token) {
	s.event(peer, trace.Event{Kind: trace.Resume, Token: token, Lease: lease})
}

func (s *scene) letGo(peer algo.PeerName) { s.event(peer, trace.Event{Kind: trace.LetGo, Token: 7}) }

// next lets c take the lock after a message from a peer.
func (s *scene) next(after algo.PeerName) {
	s.message(after, "c", lease/1000)
	s.stay("c", 8)
}

// moveCases begin half a lease after a has given a ticket to the hold with token 7.
var moveCases = map[string]struct {
	play    func(*scene)
	verdict Verdict
	lost    int
}{
	"it moves and leaves":                  {func(s *scene) { s.letGo("a"); s.resume("b", 7); s.exit("b", 7); s.next("b") }, True, 0},
	"its first peer is killed":             {func(s *scene) { s.crash("a"); s.resume("b", 7); s.exit("b", 7); s.next("b") }, True, 0},
	"it runs out":                          {func(s *scene) { s.letGo("a"); s.wait(lease); s.next("a") }, True, 1},
	"nobody resumes it after a crash":      {func(s *scene) { s.crash("a") }, True, 1},
	"an entry soon after it was let go":    {func(s *scene) { s.letGo("a"); s.next("a") }, Unknown, 1},
	"an entry soon after a restart":        {func(s *scene) { s.crash("a"); s.start("a"); s.next("a") }, Unknown, 1},
	"an entry within the second lease":     {func(s *scene) { s.letGo("a"); s.resume("b", 7); s.letGo("b"); s.wait(lease * 3 / 4); s.next("b") }, Unknown, 1},
	"a hold that never entered is resumed": {func(s *scene) { s.resume("b", 6) }, False, 0},
	"its first peer renews it after it left": {func(s *scene) {
		s.resume("b", 7)
		s.exit("b", 7)
		s.message("b", "c", lease/1000)
		s.enter("c", 8)
		s.message("c", "a", lease/1000)
		s.extend("a", 7)
		s.letGo("a")
		s.wait(lease / 4)
		s.exit("c", 8)
	}, True, 0},
	"an entry between the pieces": {func(s *scene) {
		s.letGo("a")
		s.next("a")
		s.message("c", "b", lease/1000)
		s.resume("b", 7)
		s.exit("b", 7)
	}, False, 0},
	"an entry that knows only of its first peer": {func(s *scene) {
		s.resume("b", 7)
		s.wait(lease / 4)
		s.exit("b", 7)
		s.wait(-lease / 4)
		for range 5 {
			s.message("a", "c", lease/1000)
		}
		s.ahead("c")
		s.next("a")
	}, Unknown, 0},
	"it is resumed inside the next hold": {func(s *scene) {
		s.letGo("a")
		s.wait(lease)
		s.message("a", "c", lease/1000)
		s.enter("c", 8)
		s.message("c", "b", lease/1000)
		s.resume("b", 7)
		s.exit("b", 7)
		s.message("b", "c", lease/1000)
		s.exit("c", 8)
	}, False, 0},
}

func TestMoves(t *testing.T) {
	for name, c := range moveCases {
		s := newScene(true, nil)
		s.enter("a", 7)
		s.event("a", trace.Event{Kind: trace.Ticket, Token: 7})
		s.message("a", "b", lease/2)
		c.play(s)
		if r := texts(s.run).run(); r.Verdict != c.verdict || r.Totals.Lost != c.lost || r.Totals.Died != 0 {
			t.Errorf("%s: %s with %d lost and %d died, want %s with %d lost: %v", name, r.Verdict, r.Totals.Lost, r.Totals.Died, c.verdict, c.lost, r.Findings)
		}
	}
}

func TestMistakesOfMoves(t *testing.T) {
	for _, m := range []struct{ what, in, old, new string }{
		{"letting go ends a hold", "checker.follow", "case trace.LetGo:\n\t\tdelete(j.carriers, e.Who)\n\tcase trace.Exit,", "case trace.LetGo, trace.Exit,"},
		{"a hold with a ticket dies with its peer", "checker.follow", "case trace.Ticket, trace.LetGo,", "case trace.LetGo,"},
		{"only the first lease counts", "checker.carry", "j.leases[e.Who] = e.At.Add(e.Lease)", ""},
		{"a hold that ran out is not looked at again", "checker.carry", "j = c.revive(l, j.hold, e)", "return"},
		{"a late renewal revives a hold that has left", "checker.follow", "if j.left = true; j.hold", "if j.hold"},
		{"a hold that is not resumed is compared with nobody", "checker.strand", "j.hold.endIndex = math.MaxUint64\n\tc.end(l, new(turn), j.hold, how, nil)", "j.hold.endIndex, j.hold.pairs = math.MaxUint64, nil\n\tc.end(l, new(turn), j.hold, how, nil)"},
		{"any token can be resumed", "checker.depart", "!e.Past.Blind &&", "false &&"},
		{"a hold ends at the peer where it entered", "checker.end", "e.Pos, e.Who, e.Index", "e.Pos, h.who, e.Index"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "TestMoves", "1m")
	}
}
