package relay

import "github.com/conchlock/conch/algo"

// The reasons, as traces and stories tell them.
var (
	whyNewborn      = algo.Reason{Text: "nobody has known an earlier incarnation of it"}
	whyAsks         = algo.Reason{Text: "it wants to enter and asks everybody"}
	whyRefresh      = algo.Reason{Text: "it still waits, and there is a new link"}
	whyVote         = algo.Reason{Text: "lends its vote to the request that has waited longest"}
	whyVoteAgain    = algo.Reason{Text: "repeats its vote, with a lease that counts from the last request"}
	whyInquire      = algo.Reason{Text: "asks for its vote back: somebody else goes first"}
	whyInquireAgain = algo.Reason{Text: "asks for its vote back: what was said of it may be lost"}
	whyYield        = algo.Reason{Text: "gives the vote back: it has not won"}
	whyEnded        = algo.Reason{Text: "its request has ended"}
	whyServed       = algo.Reason{Text: "another term's token let it in, so it gives the vote back"}
	whyCancel       = algo.Reason{Text: "it gives up"}
	whyRested       = algo.Reason{Text: "still has the token, and nobody is waiting"}
	whyTurn         = algo.Reason{Text: "has the token and a lease from a majority"}
	whyTogether     = algo.Reason{Text: "waited with a request of its peer that has just entered, and there is room"}
	whyStored       = algo.Reason{Text: "has the memo on disk"}
	whyRenew        = algo.Reason{Text: "has the token and asks for a longer lease"}
	whyRenewAgain   = algo.Reason{Text: "has the token, and asks whether its term still lasts: there is a new link"}
	whyRenewed      = algo.Reason{Text: "supports the term for longer"}
	whyOver         = algo.Reason{Text: "says that the term is over: another was won after it"}
	whyExtend       = algo.Reason{Text: "a majority has renewed its lease"}
	whyLost         = algo.Reason{Text: "its lease has ended"}
	whyLapsed       = algo.Reason{Text: "its lease has ended, and it destroys the token"}
	whyStarves      = algo.Reason{Text: "ends the term: a voter knows a request that is older than all it knows"}
	whyRests        = algo.Reason{Text: "ends the term: nobody has wanted the token for a while"}
	whyStops        = algo.Reason{Text: "ends the term, since it is about to stop"}
	whyOldToken     = algo.Reason{Text: "ignores a token that it had before"}
	whyLapsedToken  = algo.Reason{Text: "ends the term: the lease has ended while the token was on its way"}
)

const (
	whyPass  = "hands the token on: % has waited longest"
	whyTurns = "hands the token to a voter that hears %, which has waited longest"
)
