package voter

import "github.com/conchlock/conch/algo"

// The reasons, as traces and stories tell them.
var (
	whyVote         = algo.Reason{Text: "lends its vote to the request that has waited longest"}
	whyVoteAgain    = algo.Reason{Text: "repeats its vote, with a lease that counts from the last request"}
	whyInquire      = algo.Reason{Text: "asks for its vote back: somebody else goes first"}
	whyInquireAgain = algo.Reason{Text: "asks for its vote back: what was said of it may be lost"}
	whyStored       = algo.Reason{Text: "has the memo on disk"}
	whyRenewed      = algo.Reason{Text: "supports the term for longer"}
	whyOver         = algo.Reason{Text: "says that the term is over: another was won after it"}
	whyChecked      = algo.Reason{Text: "says what it knows of the ticket"}
	whyRefuses      = algo.Reason{Text: "refuses the ticket: the hold has moved on or has ended"}
	whyPassesOn     = algo.Reason{Text: "passes on the end of the last term, which this voter may have missed"}
	whyCopies       = algo.Reason{Text: "is in a new version, and asks what locks remember"}
	whyProbe        = algo.Reason{Text: "a memo may be older than one that it has erased, so it checks that the link is not behind"}
	whyEcho         = algo.Reason{Text: "answers behind all that it has sent before"}
	whyFetches      = algo.Reason{Text: "has an empty disk, and asks what locks remember"}
	whyCatchesUp    = algo.Reason{Text: "has just started, and asks what locks remember"}
	whyFetched      = algo.Reason{Text: "tells what locks remember"}
	whyStayed       = algo.Reason{Text: "lets it stay for longer"}
	whyBehind       = algo.Reason{Text: "says that others have asked before, although their stamps are higher"}
	whyForward      = algo.Reason{Text: "passes it on between peers that may have no link"}
)

// In these reasons, % stands for the stamp of a request.
const (
	whyNext = "passes % on to the peer that is before it in line"
)
