package codec

import "github.com/conchlock/conch/algo/relay"

// These are relay's messages between voters and peers without a vote.

func next(c *Coder, m relay.Next) relay.Next {
	required(c, 1, "request", &m.Request, request)
	instant(c, 2, "now", &m.Now)
	return m
}

func behind(c *Coder, m relay.Behind) relay.Behind {
	required(c, 1, "stamp", &m.Stamp, stamp)
	return m
}

func took(c *Coder, m relay.Took) relay.Took {
	required(c, 1, "term", &m.Term, stamp)
	number(c, 2, "number", &m.Number)
	served(c, 3, &m.Served)
	return m
}

func call(c *Coder, m relay.Call) relay.Call {
	required(c, 1, "peer", &m.Peer, peer)
	required(c, 2, "wait", &m.Wait, wait)
	return m
}
