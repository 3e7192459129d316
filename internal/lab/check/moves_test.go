package check

import (
	"fmt"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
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

// A hold that moves cannot get more of its lock than it had.
func TestMovedShareDoesNotGrow(t *testing.T) {
	whole, third := algo.Share{}, algo.Share{Take: 1, Of: 3}
	as := func(peer algo.PeerName, kind trace.Kind, share algo.Share) trace.Event {
		return trace.Event{Peer: peer, Kind: kind, Token: 7, Share: share, Lease: lease}
	}
	end := func(peer algo.PeerName, kind trace.Kind) trace.Event {
		return trace.Event{Peer: peer, Kind: kind, Token: 7}
	}
	const resume, downgrade = trace.Resume, trace.Extend
	for name, c := range map[string]struct {
		entered algo.Share
		then    []trace.Event
		want    Verdict
	}{
		"the same share":                      {third, []trace.Event{as("b", resume, third), end("b", trace.Exit)}, True},
		"a downgrade by moving":               {whole, []trace.Event{as("b", resume, third), end("b", trace.Exit)}, True},
		"the whole lock":                      {third, []trace.Event{as("b", resume, whole), end("b", trace.LetGo)}, False},
		"more parts":                          {third, []trace.Event{as("b", resume, algo.Share{Take: 2, Of: 3}), end("b", trace.Exit)}, False},
		"another limit":                       {third, []trace.Event{as("b", resume, algo.Share{Take: 1, Of: 2}), end("b", trace.Exit)}, False},
		"more parts later":                    {third, []trace.Event{as("b", resume, third), as("b", downgrade, algo.Share{Take: 2, Of: 3}), end("b", trace.Exit)}, False},
		"after a downgrade":                   {whole, []trace.Event{as("a", downgrade, third), as("b", resume, whole), end("b", trace.LetGo)}, False},
		"after two moves":                     {whole, []trace.Event{as("b", resume, third), as("c", resume, whole), end("c", trace.Exit)}, False},
		"an earlier attempt is accepted late": {whole, []trace.Event{as("b", resume, third), as("c", resume, whole), end("c", trace.LetGo), end("b", trace.Exit)}, True},
		"and replaced by a later one":         {whole, []trace.Event{as("b", resume, third), as("c", resume, whole), end("c", trace.LetGo), as("c", resume, third), end("c", trace.Exit)}, True},
	} {
		s := newScene(true, nil)
		s.event("a", trace.Event{Kind: trace.Request, Share: c.entered})
		s.event("a", as("a", trace.Enter, c.entered))
		s.event("a", end("a", trace.Ticket))
		last := algo.PeerName("a")
		for _, e := range c.then {
			if e.Peer != last {
				s.message(last, e.Peer, lease/100)
			}
			s.event(e.Peer, e)
			last = e.Peer
		}
		r := texts(s.run).run()
		if r.Verdict != c.want || c.want == False && !strings.Contains(fmt.Sprint(r.Findings), "cannot grow") {
			t.Errorf("%s: the verdict is %s, want %s: %v", name, r.Verdict, c.want, r.Findings)
		}
	}
}
