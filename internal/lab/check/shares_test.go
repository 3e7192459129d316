package check

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/trace"
)

// reader, third and fifth are shares of a lock.
var (
	reader = algo.Share{Take: 1, Of: algo.Many}
	third  = algo.Share{Take: 1, Of: 3}
	fifth  = algo.Share{Take: 1, Of: 5}
)

// share enters with a share of the lock. Lowest is the lowest token that may be inside.
func (s *scene) share(peer algo.PeerName, token, lowest algo.Token, share algo.Share) {
	s.event(peer, trace.Event{Kind: trace.Request, Share: share})
	s.event(peer, trace.Event{Kind: trace.Enter, Token: token, Lowest: lowest, Share: share, Lease: lease})
}

// meet has each two peers know what the other has done until now.
func (s *scene) meet() {
	for range 2 {
		s.message("a", "b", time.Millisecond)
		s.message("b", "c", time.Millisecond)
		s.message("c", "a", time.Millisecond)
	}
}

// leave ends the holds with these tokens, in order, at a, b, and c.
func (s *scene) leave(tokens ...algo.Token) {
	for i, token := range tokens {
		s.exit(algo.PeerName(rune('a'+i)), token)
	}
}

// overtake lets b ask, then a enter with token 2 and leave, and then b enter with token 1.
func (s *scene) overtake(a, b algo.Share) {
	s.event("b", trace.Event{Kind: trace.Request, Share: b})
	s.meet()
	s.share("a", 2, 1, a)
	s.exit("a", 2)
	s.meet()
	s.event("b", trace.Event{Kind: trace.Enter, Token: 1, Lowest: 1, Share: b, Lease: lease})
	s.exit("b", 1)
}

// shareCases are runs in which several take a part of the lock.
var shareCases = []struct {
	name string
	play func(s *scene)
	want Verdict
	says string // the first finding, or what the text has to say
}{
	{"readers", func(s *scene) {
		s.share("a", 1, 1, reader)
		s.share("b", 2, 1, reader)
		s.share("a", 3, 1, reader)
		s.meet()
		s.leave(1, 2)
		s.exit("a", 3)
	}, True, "No lock had more holders than it has room for"},
	{"readers that waited together enter in any order", func(s *scene) {
		s.overtake(reader, reader)
	}, True, ""},
	{"a reader that asks after another has entered, and gets a lower token", func(s *scene) {
		s.share("a", 2, 1, reader)
		s.meet()
		s.share("b", 1, 1, reader)
		s.leave(2, 1)
	}, False, "b enters with token 1 after a did with token 2"},
	{"the same, if only the clocks show it", func(s *scene) {
		s.meet()
		s.share("a", 2, 1, reader)
		s.wait(100 * time.Millisecond)
		s.share("b", 1, 1, reader)
		s.leave(2, 1)
	}, Unknown, "b entered with token 1 after a had with token 2"},
	{"the same, for a caller that joins an older request", func(s *scene) {
		s.event("b", trace.Event{Kind: trace.Request, Share: reader})
		s.share("a", 3, 1, reader)
		s.meet()
		s.wait(100 * time.Millisecond)
		s.event("b", trace.Event{Kind: trace.Enter, Token: 1, Lowest: 1, Share: reader, Lease: lease})
		s.clock["b"]-- // It is recorded in the same step.
		s.event("b", trace.Event{Kind: trace.Request, Share: reader, Waited: time.Millisecond})
		s.clock["b"]--
		s.event("b", trace.Event{Kind: trace.Enter, Token: 2, Lowest: 1, Share: reader, Lease: lease})
		s.leave(3, 1)
		s.exit("b", 2)
	}, Unknown, "b entered with token 2 after a had with token 3"},
	{"a reader with a lower token than the writer before it", func(s *scene) {
		s.overtake(algo.Share{}, reader)
	}, False, "b enters with token 1 after a did with token 2"},
	{"a writer with a lower token than the reader before it", func(s *scene) {
		s.overtake(reader, algo.Share{})
	}, False, "b enters with token 1 after a did with token 2"},
	{"a lower token than a sharer that left no room", func(s *scene) {
		s.overtake(algo.Share{Take: 2, Of: 3}, algo.Share{Take: 2, Of: 3})
	}, False, "b enters with token 1 after a did with token 2"},
	{"a lower token than a sharer with another limit", func(s *scene) {
		s.overtake(third, fifth)
	}, False, "b enters with token 1 after a did with token 2"},
	{"a writer beside a reader", func(s *scene) {
		s.share("a", 1, 1, reader)
		s.enter("b", 2)
		s.meet()
		s.leave(1, 2)
	}, False, "a (token 1) and b (token 2) are inside at once: neither exit happened before the other's entry"},
	{"a writer at a reader's peer", func(s *scene) {
		s.share("a", 1, 1, reader)
		s.enter("a", 2)
	}, False, "a enters again before it has left"},
	{"a writer after a reader", func(s *scene) {
		s.share("a", 1, 1, reader)
		s.exit("a", 1)
		s.meet()
		s.stay("b", 2)
	}, True, "unless they shared it and had room"},
	{"other numbers of parts", func(s *scene) {
		s.share("a", 1, 1, third)
		s.share("b", 2, 1, fifth)
		s.meet()
		s.leave(1, 2)
	}, False, "; one takes the lock for one of 3 parts, the other for one of 5 parts"},
	{"a reader that resources refuse", func(s *scene) {
		s.share("a", 1, 1, reader)
		s.share("b", 2, 2, reader)
		s.meet()
		s.leave(1, 2)
	}, False, "; since b entered, resources refuse tokens below 2"},
	{"all parts", func(s *scene) {
		s.share("a", 1, 1, third)
		s.share("b", 2, 1, algo.Share{Take: 2, Of: 3})
		s.meet()
		s.leave(1, 2)
	}, True, ""},
	{"too many parts", func(s *scene) {
		s.share("a", 1, 1, third)
		s.share("b", 2, 1, third)
		s.share("c", 3, 1, algo.Share{Take: 2, Of: 3})
		s.meet()
		s.leave(1, 2, 3)
	}, False, "are inside at once, and take 4 parts of a lock that has 3"},
	{"perhaps too many parts", func(s *scene) {
		s.share("a", 1, 1, third)
		s.share("b", 2, 1, third)
		s.share("c", 3, 1, algo.Share{Take: 2, Of: 3})
		s.leave(1, 2, 3)
	}, Unknown, "were not inside at once, and they take more than the 3 parts of the lock"},
	{"the parts of who was killed", func(s *scene) {
		s.share("a", 1, 1, algo.Share{Take: 2, Of: 3})
		s.crash("a")
		s.wait(2 * time.Second)
		s.share("b", 2, 2, algo.Share{Take: 3, Of: 4})
		s.exit("b", 2)
	}, True, "the leases and the clocks of the traces"},
	{"downgraded", func(s *scene) {
		s.enter("a", 1)
		s.event("a", trace.Event{Kind: trace.Extend, Token: 1, Lease: lease, Share: reader})
		s.meet()
		s.share("b", 2, 1, reader)
		s.meet()
		s.leave(1, 2)
	}, True, ""},
	{"a reader that does not wait for the downgrade", func(s *scene) {
		s.enter("a", 1)
		s.share("b", 2, 1, reader)
		s.meet()
		s.event("a", trace.Event{Kind: trace.Extend, Token: 1, Lease: lease, Share: reader})
		s.meet()
		s.leave(1, 2)
	}, False, "a (token 1) and b (token 2) are inside at once"},
	{"a reader that knows nothing of the downgrade, which is later by the clocks", func(s *scene) {
		s.enter("a", 1)
		for range 5 {
			s.message("c", "b", time.Millisecond)
		}
		s.share("b", 2, 1, reader)
		s.message("b", "c", 10*time.Millisecond)
		s.event("a", trace.Event{Kind: trace.Extend, Token: 1, Lease: lease, Share: reader})
		s.meet()
		s.leave(1, 2)
	}, Unknown, "no message says that this was before b (token 2) entered"},
}

func TestShares(t *testing.T) {
	for _, c := range shareCases {
		t.Run(c.name, func(t *testing.T) {
			s := newScene(true, nil)
			c.play(s)
			r := agree(t, c.name, s.run)
			var text strings.Builder
			r.WriteText(&text)
			if r.Verdict != c.want || !strings.Contains(text.String(), c.says) {
				t.Errorf("%s", text.String())
			}
			if c.want != True && !strings.Contains(r.Findings[0].Text, c.says) {
				t.Errorf("%+v", r.Findings)
			}
		})
	}
}

// Whoever has joined the request of another caller has waited for longer than its own.
func TestWaitOfJoined(t *testing.T) {
	s := newScene(true, nil)
	s.event("a", trace.Event{Kind: trace.Request, Share: reader, Waited: time.Minute})
	s.event("a", trace.Event{Kind: trace.Enter, Token: 1, Share: reader, Lease: lease})
	s.exit("a", 1)
	if r := texts(s.run).run(); r.Verdict != True || r.Totals.Wait.Max != int64(time.Minute) {
		t.Errorf("%s, and the longest wait is %v", r.Verdict, r.Totals.Wait.Max)
	}
}

// Many readers that nobody knows to have left are compared with the writer that comes next.
func TestManyReaders(t *testing.T) {
	for _, knows := range []bool{true, false} {
		s := newScene(true, nil)
		for i := range algo.Token(3 * pairsMax) {
			s.share("a", 1+i, 1, reader)
		}
		for i := range algo.Token(3 * pairsMax) {
			s.exit("a", 1+i)
			if !knows && i == 2*pairsMax {
				s.message("a", "b", time.Millisecond)
			}
		}
		if knows {
			s.message("a", "b", time.Millisecond)
		}
		s.clock["b"]++
		s.stay("b", 1000)
		s.message("b", "a", time.Millisecond)
		r := texts(s.run).run()
		if want := map[bool]Verdict{true: True, false: Unknown}[knows]; r.Verdict != want {
			t.Errorf("the writer knows of all exits %v: %s\n%s", knows, r.Verdict, fmt.Sprint(r.Findings))
		}
	}
}
