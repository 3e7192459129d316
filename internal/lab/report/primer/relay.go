package primer

import "github.com/conchlock/conch/internal/trace"

func relay() *Primer {
	return &Primer{
		Title:  "relay",
		Stamps: true,
		Idea: "There is one token, and only the peer that has it may enter. A peer that leaves sends the token straight " +
			"to the oldest waiting request, as in the algorithm of Suzuki and Kasami. But a token can be lost in a crash, " +
			"so here it is only lent: a majority of the voters grants it for a limited time, the lease. (Unless configured " +
			"otherwise, every peer is a voter.) The life of one token is a term. When a lease runs out, the voters start " +
			"a new term with a new token.",
		Rules:     relayRules(),
		Handlers:  handledBy("algo/relay/lock.go", "lock.step"),
		Functions: []string{"candidate.ask", "Voter.voteFor", "Voter.inquire", "owner.pass", "owner.renew", "lock.expire"},
		Suits: "Any majority of the voters can grant the lock, so no server is needed (R1). The single token of a term gives " +
			"safety (R2), and passing it to the oldest request gives liveness (R3), which the leases preserve even if a " +
			"holder crashes. The price is more rules, and two assumptions: the clocks run at nearly the same rate, and a " +
			"majority of the voters can be reached.",
		Safe: "Suppose that two peers are inside at the same time. Each has a token with a valid lease. Within one term " +
			"there is only one token, because the winner creates it once and a peer that sends it no longer has it " +
			"(rules B and D). So the tokens belong to different terms, and each term has the votes of a majority. Any two " +
			"majorities share a voter, and that voter would support two terms at once, which rule B forbids. Expiry opens " +
			"no gap: the holder counts its lease from the moment it asked, and the voter from the later moment at which it " +
			"answered, so the holder stops first. The repository has a machine-checked proof of this for a model of the " +
			"protocol and any number of peers, in proof/.",
		Live: "A request reaches every peer, and moves that peer's Lamport clock past its stamp. So only finitely many " +
			"requests are older, and in time it is the oldest. If the token exists, its holder passes it to the oldest " +
			"request on leaving (rule D). If the token was destroyed or lost, the votes become free (rules E and F), and " +
			"the oldest request collects all of them (rules B and C). In both cases the peer enters.",
		Crash: "No peer is told of the crash, and a dead peer looks just like a slow one. So the others wait until the " +
			"votes that they lent have expired (rule F), and then elect the oldest request (rule B). The new term skips " +
			"every fencing token that the old one could have used. If the old holder was only paused and writes later, " +
			"the resource can recognize its smaller fencing token and refuse the write.",
		Limits: "Safety assumes that the peers' clocks run at nearly the same rate (within 0.1 % by default); what they show " +
			"does not matter. Liveness assumes that holders leave, that the waiting peer can reach a majority of the " +
			"voters, and that a round trip takes less than a quarter of a lease. Three voters tolerate one crash, and five " +
			"tolerate two. Without a majority nobody enters, and safety still holds.",
		Logs: "With NEWBORN, the peers of a new cluster tell each other that none of them has voted before, so that they " +
			"need not wait (rule F). A waiting peer repeats its REQUEST, in case a voter has restarted.",
		Source: "The combination is Conch's own. The token is from Suzuki and Kasami (1985), votes that can be recalled " +
			"from Maekawa (1985), leases from Gray and Cheriton (1989), and stamps from Lamport (1978). " +
			"Further rules, which are left out here, let readers share a lock.",
		Code:   "algo/relay",
		Voting: &Voting{Vote: "vote", Yield: "yield", ByVoters: []string{"vote", "renewed", "newborn"}},
		Fields: []string{
			"RelayRequest relay_request = 14;",
			"RelayVote relay_vote = 16;",
			"RelayToken relay_token = 22;",
			"...",
		},
		Types: []string{
			"message RelayRequest { Stamp stamp = 1; int64 now_ns = 2; RelayShare share = 3; ... }",
			"message RelayVote { Stamp term = 1; uint64 ballot = 2; uint64 offer = 3; ... }",
			"message RelayToken { Stamp term = 1; uint64 number = 2; uint64 ceiling = 3; ... }",
			"message Stamp { uint64 time = 1; string peer = 2; uint64 incarnation = 3; }",
		},
	}
}

func relayRules() []Rule {
	return []Rule{
		{"Request", "A peer that wants to enter stamps its request and sends REQUEST to all other peers. Every peer " +
			"remembers the open requests. A peer that gives up sends CANCEL.", Lines{
			Events:   []trace.Kind{trace.Request, trace.Cancel},
			Sends:    []string{"request", "cancel"},
			Receives: []string{"request", "cancel"},
		}},
		{"Vote", "Each voter has one vote. If the vote is free, the voter lends it to the oldest request that it " +
			"knows, for one lease: VOTE. The peer that collects a majority creates the token and enters.",
			Lines{Events: []trace.Kind{trace.Enter}, Sends: []string{"vote"}, Receives: []string{"vote"}}},
		{"Break ties", "If an older request arrives after a voter has voted, the voter asks for its vote back: INQUIRE. " +
			"A peer that has not won returns it: YIELD. So a split vote cannot cause a deadlock.",
			Lines{Sends: []string{"inquire", "yield"}, Receives: []string{"inquire", "yield"}}},
		{"Hand over", "A peer that leaves sends TOKEN to the oldest waiting request, with the rest of the lease. The " +
			"receiver enters at once, without a new vote.",
			Lines{Events: []trace.Kind{trace.Enter, trace.Exit}, Sends: []string{"token"}, Receives: []string{"token"}}},
		{"Renew", "The peer that has the token extends the lease in time: it sends RENEW to the voters, and needs " +
			"RENEWED from a majority. If nobody has wanted the token for a while, the peer destroys it and frees the " +
			"votes: RELEASE.", Lines{
			Events:   []trace.Kind{trace.Extend},
			Sends:    []string{"renew", "renewed", "release"},
			Receives: []string{"renew", "renewed", "release"},
		}},
		{"Expire", "When a lease runs out, its holder leaves and the votes are free again. No message is needed: " +
			"each side uses its own clock. A voter that restarts after a crash does not vote for the length of one lease, " +
			"since it may have forgotten a vote. With Serf, new voters wait that long, too.",
			Lines{Events: []trace.Kind{trace.Lost}}},
	}
}
