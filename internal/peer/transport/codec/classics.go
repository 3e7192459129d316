package codec

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/epoch"
	"github.com/conchlock/conch/algo/lamport"
	"github.com/conchlock/conch/algo/maekawa"
	"github.com/conchlock/conch/algo/naimitrehel"
	"github.com/conchlock/conch/algo/raymond"
	"github.com/conchlock/conch/algo/ricartagrawala"
	"github.com/conchlock/conch/algo/ring"
	"github.com/conchlock/conch/algo/suzukikasami"
)

func classicKinds() []*kind {
	return []*kind{
		lockless(message(8, "epoch", join)),
		message(9, "epoch", empty[epoch.Left]),
		message(10, "ricart-agrawala", stamped[ricartagrawala.Request]),
		message(11, "ricart-agrawala", stamped[ricartagrawala.Reply]),
		message(12, "token-ring", empty[ring.Want]),
		message(13, "token-ring", empty[ring.Token]),
		message(30, "lamport", stamped[lamport.Request]),
		message(31, "lamport", timed[lamport.Ack]),
		message(32, "lamport", timed[lamport.Release]),
		message(40, "suzuki-kasami", suzukiKasamiRequest),
		message(41, "suzuki-kasami", suzukiKasamiToken),
		message(50, "raymond", empty[raymond.Request]),
		message(51, "raymond", empty[raymond.Privilege]),
		message(60, "naimi-trehel", naimiTrehelRequest),
		message(61, "naimi-trehel", empty[naimitrehel.Token]),
		message(70, "maekawa", stamped[maekawa.Request]),
		message(71, "maekawa", stamped[maekawa.Locked]),
		message(72, "maekawa", stamped[maekawa.Inquire]),
		message(73, "maekawa", stamped[maekawa.Failed]),
		message(74, "maekawa", stamped[maekawa.Relinquish]),
		message(75, "maekawa", stamped[maekawa.Release]),
	}
}

func empty[T ~struct{}](_ *Coder, m T) T { return m }

func timed[T ~struct{ Time algo.Time }](c *Coder, m T) T {
	s := struct{ Time algo.Time }(m)
	number(c, 1, "time", &s.Time)
	return s
}

func join(c *Coder, m epoch.Join) epoch.Join {
	repeated(c, 1, "epoch", &m.Epoch, unlimited, func(c *Coder, e epoch.Member) epoch.Member {
		required(c, 1, "peer", &e.Peer, peer)
		integer(c, 2, &e.Life.Incarnation)
		integer(c, 3, &e.Life.Losses)
		if e.Life == (epoch.Life{}) {
			c.refuse("%s is named without a new life", e.Peer)
		}
		return e
	})
	sorted(c, "epoch", m.Epoch, func(e epoch.Member) algo.PeerName { return e.Peer })
	repeated(c, 2, "held", &m.Held, unlimited, lock)
	sorted(c, "held", m.Held, itself)
	return m
}

func suzukiKasamiRequest(c *Coder, m suzukikasami.Request) suzukikasami.Request {
	number(c, 1, "number", &m.Number)
	return m
}

func suzukiKasamiToken(c *Coder, m suzukikasami.Token) suzukikasami.Token {
	repeated(c, 1, "served", &m.Served, maxPeers, func(c *Coder, s suzukikasami.Served) suzukikasami.Served {
		required(c, 1, "peer", &s.Peer, peer)
		if number(c, 2, "number", &s.Number); s.Number == 0 {
			c.refuse("numbers start at 1")
		}
		return s
	})
	sorted(c, "served", m.Served, func(s suzukikasami.Served) algo.PeerName { return s.Peer })
	repeated(c, 2, "queue", &m.Queue, maxPeers, peer)
	if c.decodes && len(slices.Compact(slices.Sorted(slices.Values(m.Queue)))) < len(m.Queue) {
		c.refuse("queue: a peer is named twice")
	}
	return m
}

func naimiTrehelRequest(c *Coder, m naimitrehel.Request) naimitrehel.Request {
	required(c, 1, "peer", &m.Peer, peer)
	return m
}
