package primer

import "github.com/conchlock/conch/internal/trace"

// The classic algorithms treat a crash in the same way; see package epoch.
const (
	classicCrash = "This algorithm has no timeouts, because a dead peer looks just like a slow one. So the others wait " +
		"until the dead peer has been restarted. Then all peers discard their state and repeat their open requests."
	classicLimits = "The arguments assume that holders leave, and that messages between two peers arrive in order and " +
		"without loss, which the gRPC streams ensure. Liveness also needs every peer: while one is down, others may have " +
		"to wait for its restart."
	oneToken = "There is exactly one token. It is never copied, and a peer that sends it no longer has it. A peer " +
		"enters only with the token, and keeps it until it has left."
	stampsGrow = "A request moves the Lamport clock of every peer that receives it past its stamp. So only finitely " +
		"many requests are older, and in time it is the oldest one that waits. "
)

func ricartAgrawala() *Primer {
	const machine = "algo/ricartagrawala/machine.go"
	return &Primer{
		Title:  "Ricart–Agrawala",
		Stamps: true,
		Idea: "A peer asks every other peer for permission, and enters when all have given it. A peer withholds " +
			"its permission only while it is inside, or waits with an older request.",
		Rules: []Rule{
			{"Request", "A peer that wants to enter stamps its request and sends REQUEST to all others.",
				Lines{Events: []trace.Kind{trace.Request}, Sends: []string{"request"}}},
			{"Reply", "A peer answers a REQUEST with REPLY. If it is inside, or waits with an older stamp, it holds the " +
				"reply back. When it leaves, it sends all replies that it has held back.", Lines{
				Events:   []trace.Kind{trace.Exit, trace.Cancel},
				Sends:    []string{"reply"},
				Receives: []string{"request"},
				Notes:    []string{"holds back its reply"},
			}},
			{"Enter", "A peer enters when all others have replied.",
				Lines{Events: []trace.Kind{trace.Enter}, Receives: []string{"reply"}, Notes: []string{"needs this reply no more"}}},
		},
		Suits: "Every peer follows the same three rules, so no server is needed (R1). The stamps alone decide who goes " +
			"first, which gives safety (R2) and liveness (R3) without any timeout. The price is that every peer must " +
			"answer every request: that is cheap with a few peers, but new requests have to wait while any peer is down.",
		Safe: "Suppose that two peers are inside at the same time. Then each has replied to the other's request (rule 3). " +
			"Call the peer with the older request P, and the other Q. If P had received Q's request before asking, P's " +
			"stamp would be the newer one. So P asked before Q's request arrived, and holds its reply back until it " +
			"has left (rule 2). Q therefore lacks P's reply while P is inside, which is a contradiction.",
		Live:   stampsGrow + "No waiting peer holds back its reply to the oldest request, and a holder replies when it leaves.",
		Source: "G. Ricart and A. K. Agrawala, An Optimal Algorithm for Mutual Exclusion in Computer Networks, 1981.",
		Code:   "algo/ricartagrawala",
		Handlers: Handlers{
			Ask:    Function{machine, "Machine.acquire"},
			Answer: Function{machine, "Machine.stepRequest"},
			Enter:  Function{machine, "Machine.stepReply"},
		},
		Fields: []string{
			"RicartAgrawalaRequest ricart_agrawala_request = 10;",
			"RicartAgrawalaReply ricart_agrawala_reply = 11;",
		},
		Types: []string{
			"message RicartAgrawalaRequest { Stamp stamp = 1; }",
			"message RicartAgrawalaReply { Stamp stamp = 1; }",
			"message Stamp { uint64 time = 1; string peer = 2; uint64 incarnation = 3; }",
		},
	}
}

func lamport() *Primer {
	return &Primer{
		Title:  "Lamport",
		Stamps: true,
		Idea:   "Every peer keeps a copy of the queue of all requests, ordered by their stamps.",
		Rules: []Rule{
			{"Request", "A peer that wants to enter stamps its request, queues it, and sends REQUEST to all others.",
				Lines{Events: []trace.Kind{trace.Request}, Sends: []string{"request"}}},
			{"Acknowledge", "A peer that receives a REQUEST queues it and answers ACK.",
				Lines{Sends: []string{"ack"}, Receives: []string{"request"}}},
			{"Enter", "A peer enters when its request is first in its queue, and every other peer has sent it a message " +
				"with a later time.", Lines{
				Events:   []trace.Kind{trace.Enter},
				Receives: []string{"ack"},
				Notes:    []string{"has heard from everybody", "does not count this ack", "needs this ack no more"},
			}},
			{"Release", "A peer that leaves sends RELEASE to all others. Every peer removes that request from its queue.",
				Lines{Events: []trace.Kind{trace.Exit, trace.Cancel}, Sends: []string{"release"}, Receives: []string{"release"}}},
		},
		Suits: "Every peer keeps its own copy of the queue, so no server is needed (R1). All peers serve the requests in the " +
			"order of their stamps, which gives safety (R2) and liveness (R3) without any timeout. The price is that " +
			"every peer takes part in every entry: that is cheap with a few peers, but new requests have to wait while " +
			"any peer is down.",
		Safe: "Take two requests. Before the peer with the newer one enters, it has received a later message from the other " +
			"peer (rule 3). Messages arrive in order, so it has received the older request, too, and waits for its RELEASE.",
		Live:   stampsGrow + "It is then first in its own queue, and every peer acknowledges it (rule 2).",
		Source: "L. Lamport, Time, Clocks, and the Ordering of Events in a Distributed System, 1978.",
		Code:   "algo/lamport",
		Fields: []string{
			"LamportRequest lamport_request = 30;",
			"LamportAck lamport_ack = 31;",
			"LamportRelease lamport_release = 32;",
		},
		Types: []string{
			"message LamportRequest { Stamp stamp = 1; }",
			"message LamportAck { uint64 time = 1; }",
			"message LamportRelease { uint64 time = 1; }",
			"message Stamp { uint64 time = 1; string peer = 2; uint64 incarnation = 3; }",
		},
	}
}

func maekawa() *Primer {
	return &Primer{
		Title:  "Maekawa",
		Stamps: true,
		Idea: "A peer asks only its quorum, a fixed subset of the peers. Any two quorums share a member, and each member " +
			"gives its permission to one request at a time.",
		Rules: []Rule{
			{"Request", "A peer that wants to enter stamps its request and sends REQUEST to its quorum. It enters when " +
				"every member has answered LOCKED.",
				Lines{Events: []trace.Kind{trace.Request, trace.Enter}, Sends: []string{"request"}, Receives: []string{"locked"}}},
			{"Lock", "A free member locks itself for the oldest request that it knows: LOCKED. A request that has to wait " +
				"behind an older one gets FAILED.", Lines{
				Sends:    []string{"locked", "failed"},
				Receives: []string{"request"},
				Notes:    []string{"is locked for", "lets it wait"},
			}},
			{"Break ties", "If an older request arrives at a locked member, the member sends INQUIRE to the peer that it is " +
				"locked for. A peer that knows that it has to wait frees the member: RELINQUISH.", Lines{
				Sends:    []string{"inquire", "relinquish"},
				Receives: []string{"inquire", "relinquish", "failed"},
				Notes:    []string{"asks for its lock", "keeps the lock", "gives the lock back", "needs this message no more"},
			}},
			{"Release", "A peer that leaves sends RELEASE to its quorum.",
				Lines{Events: []trace.Kind{trace.Exit, trace.Cancel}, Sends: []string{"release"}, Receives: []string{"release"}}},
		},
		Suits: "Every peer both asks for permission and gives it, so no server is needed (R1). Quorums that overlap give " +
			"safety (R2) without asking every peer, and the stamps resolve deadlocks (R3). The price is more kinds of " +
			"messages, which pays off only with many peers, and a request has to wait while any member of its quorum is " +
			"down.",
		Safe: "A peer is inside only while its whole quorum is locked for it. Any two quorums share a member, and that " +
			"member is locked for one request at a time (rule 2).",
		Live: stampsGrow + "Newer requests that cannot win give their locks back (rule 3), and a holder releases them, so " +
			"the oldest request gets its whole quorum.",
		Source: "M. Maekawa, A √N Algorithm for Mutual Exclusion in Decentralized Systems, 1985, with Sanders' correction.",
		Code:   "algo/maekawa",
		Fields: []string{
			"MaekawaRequest maekawa_request = 70;",
			"MaekawaLocked maekawa_locked = 71;",
			"MaekawaInquire maekawa_inquire = 72;",
			"MaekawaFailed maekawa_failed = 73;",
			"MaekawaRelinquish maekawa_relinquish = 74;",
			"MaekawaRelease maekawa_release = 75;",
		},
		Types: []string{
			"message MaekawaRequest { Stamp stamp = 1; }",
			"message MaekawaLocked { Stamp stamp = 1; }",
			"message MaekawaInquire { Stamp stamp = 1; }",
			"message MaekawaFailed { Stamp stamp = 1; }",
			"message MaekawaRelinquish { Stamp stamp = 1; }",
			"message MaekawaRelease { Stamp stamp = 1; }",
			"message Stamp { uint64 time = 1; string peer = 2; uint64 incarnation = 3; }",
		},
	}
}

func tokenRing() *Primer {
	return &Primer{
		Title: "token ring",
		Idea: "The peers form a ring, in the order of their names. One token travels round it, and the peer that has it " +
			"may enter. The token rests when nobody wants it.",
		Rules: []Rule{
			{"Request", "A peer without the token sends WANT to its predecessor, for itself or for its successor, but only " +
				"once until the token has come.", Lines{
				Events:   []trace.Kind{trace.Request},
				Sends:    []string{"want"},
				Receives: []string{"want"},
				Notes:    []string{"asks no second time"},
			}},
			{"Pass on", "A peer that has the token and is not inside sends TOKEN to its successor, if that has asked.", Lines{
				Events:   []trace.Kind{trace.Exit},
				Sends:    []string{"token"},
				Receives: []string{"token"},
				Notes:    []string{"keeps the token", "lets the token rest"},
			}},
			{"Enter", "A waiting peer enters when it has the token.",
				Lines{Events: []trace.Kind{trace.Enter}}},
		},
		Suits: "Every peer has the same role in the ring, so no server is needed (R1). A single token makes safety easy to " +
			"see (R2), and each waiting peer gets its turn within one round (R3). The price is that the token also passes " +
			"through peers that do not want it, and a peer that is down breaks the ring until it is restarted.",
		Safe: oneToken,
		Live: "A WANT travels backwards until it meets the token or an earlier WANT. The token then moves forwards, and " +
			"each peer on its way enters at most once before it arrives.",
		Source: "After Le Lann (1977).",
		Code:   "algo/ring",
		Fields: []string{
			"RingWant ring_want = 12;",
			"RingToken ring_token = 13;",
		},
		Types: []string{
			"message RingWant {}",
			"message RingToken {}",
		},
	}
}

func suzukiKasami() *Primer {
	return &Primer{
		Title: "Suzuki–Kasami",
		Idea: "There is one token, and the peer that has it may enter. The token carries a queue of waiting peers, and the " +
			"number of each peer's last request that was served.",
		Rules: []Rule{
			{"Request", "A peer without the token numbers its request and sends REQUEST to all others.",
				Lines{Events: []trace.Kind{trace.Request}, Sends: []string{"request"}, Notes: []string{"asks no second time"}}},
			{"Pass on", "A peer that has the token and is not inside appends all peers with unserved requests to the queue, " +
				"and sends TOKEN to the first of them.", Lines{
				Events:   []trace.Kind{trace.Exit},
				Sends:    []string{"token"},
				Receives: []string{"request"},
				Notes:    []string{"keeps the token", "lets the token rest", "ignores a request"},
			}},
			{"Enter", "A waiting peer enters when it has the token.",
				Lines{Events: []trace.Kind{trace.Enter}, Receives: []string{"token"}}},
		},
		Suits: "The queue of waiting peers travels with the token, so no server is needed (R1). A single token makes safety " +
			"easy to see (R2), and the queue gives each request its turn (R3). The price is that a peer without the token " +
			"has to ask all others, and nobody can enter while the peer with the token is down.",
		Safe: oneToken,
		Live: "A request reaches every peer, including the one that has the token or gets it next. That peer appends it " +
			"to the queue, which is served in order and has no peer in it twice.",
		Source: "I. Suzuki and T. Kasami, A Distributed Mutual Exclusion Algorithm, 1985.",
		Code:   "algo/suzukikasami",
		Fields: []string{
			"SuzukiKasamiRequest suzuki_kasami_request = 40;",
			"SuzukiKasamiToken suzuki_kasami_token = 41;",
		},
		Types: []string{
			"message SuzukiKasamiRequest { uint64 number = 1; }",
			"message SuzukiKasamiToken { repeated SuzukiKasamiServed served = 1; ... }",
			"message SuzukiKasamiServed { string peer = 1; uint64 number = 2; }",
		},
	}
}

func raymond() *Primer {
	return &Primer{
		Title: "Raymond",
		Idea: "The peers form a tree, and each talks only to its neighbours. There is one token, called the privilege. Each " +
			"peer knows in which direction it is, and keeps a queue of the neighbours that have asked, itself included.",
		Rules: []Rule{
			{"Request", "A peer whose queue is not empty sends one REQUEST in the direction of the privilege.", Lines{
				Events:   []trace.Kind{trace.Request},
				Sends:    []string{"request"},
				Receives: []string{"request"},
				Notes:    []string{"asks no second time"},
			}},
			{"Pass on", "A peer that has the privilege and is not inside serves the first in its queue: it enters, or it " +
				"sends PRIVILEGE to that neighbour and remembers the new direction.", Lines{
				Events:   []trace.Kind{trace.Enter, trace.Exit},
				Sends:    []string{"privilege"},
				Receives: []string{"privilege"},
				Notes:    []string{"keeps the privilege", "lets the privilege rest"},
			}},
		},
		Suits: "Every peer follows the same two rules and keeps only its own queue, so no server is needed (R1). A single " +
			"token makes safety easy to see (R2), and the queues give each request its turn (R3). The price is that the " +
			"token stops at each peer on its way through the tree, and a request has to wait while any of those peers is " +
			"down.",
		Safe: oneToken,
		Live: "The directions always lead to the privilege, so a request leaves a chain of queue entries that ends there. " +
			"Each queue is served in order, and a peer that passes the privilege on asks for it back if others still wait.",
		Source: "After Raymond (1989).",
		Code:   "algo/raymond",
		Fields: []string{
			"RaymondRequest raymond_request = 50;",
			"RaymondPrivilege raymond_privilege = 51;",
		},
		Types: []string{
			"message RaymondRequest {}",
			"message RaymondPrivilege {}",
		},
	}
}

func naimiTrehel() *Primer {
	return &Primer{
		Title: "Naimi–Tréhel",
		Idea: "There is one token. The waiting peers form a queue in which each knows only its successor. Each peer also " +
			"keeps a guess of which peer asked last.",
		Rules: []Rule{
			{"Request", "A peer without the token sends REQUEST to its guess. The request is forwarded from guess to guess " +
				"until it reaches the end of the queue. Every peer on the way changes its guess to the requester.", Lines{
				Events:   []trace.Kind{trace.Request},
				Sends:    []string{"request"},
				Receives: []string{"request"},
				Notes:    []string{"asks no second time"},
			}},
			{"Pass on", "A peer that has the token and is not inside sends TOKEN to its successor, if it has one.", Lines{
				Events: []trace.Kind{trace.Exit},
				Sends:  []string{"token"},
				Notes:  []string{"keeps the token", "will pass the token on", "lets the token rest"},
			}},
			{"Enter", "A waiting peer enters when it has the token.",
				Lines{Events: []trace.Kind{trace.Enter}, Receives: []string{"token"}}},
		},
		Suits: "Each peer keeps only its own link of the queue, so no server is needed (R1). A single token makes safety " +
			"easy to see (R2), and the queue gives each request its turn (R3). The price is that a request may be " +
			"forwarded several times, and has to wait if a peer on its way or the peer with the token is down.",
		Safe: oneToken,
		Live: "The guesses form no cycle, so every request reaches the end of the queue. Later requests queue behind it, " +
			"and the token moves along the queue.",
		Source: "After Naimi and Trehel (1996).",
		Code:   "algo/naimitrehel",
		Fields: []string{
			"NaimiTrehelRequest naimi_trehel_request = 60;",
			"NaimiTrehelToken naimi_trehel_token = 61;",
		},
		Types: []string{
			"message NaimiTrehelRequest { string peer = 1; }",
			"message NaimiTrehelToken {}",
		},
	}
}
