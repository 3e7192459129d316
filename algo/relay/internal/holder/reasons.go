package holder

import "github.com/conchlock/conch/algo"

// The reasons, as traces and stories tell them.
var (
	whyAsks        = algo.Reason{Text: "it wants to enter and asks everybody"}
	whyRefresh     = algo.Reason{Text: "it still waits, and there is a new link"}
	whyYield       = algo.Reason{Text: "gives the vote back: it has not won"}
	whyEnded       = algo.Reason{Text: "its request has ended"}
	whyServed      = algo.Reason{Text: "another term's token let it in, so it gives the vote back"}
	whyCancel      = algo.Reason{Text: "it gives up"}
	whyRested      = algo.Reason{Text: "still has the token, and nobody is waiting"}
	whyTurn        = algo.Reason{Text: "has the token and a lease from a majority"}
	whyTogether    = algo.Reason{Text: "waited with a request of its peer that has just entered, and there is room"}
	whyAdmitted    = algo.Reason{Text: "the owner of the token has admitted it as a sharer"}
	whyDeclines    = algo.Reason{Text: "does not use the number with which it was admitted"}
	whyRenew       = algo.Reason{Text: "has the token and asks for a longer lease"}
	whyRenewAgain  = algo.Reason{Text: "has the token, and asks whether its term still lasts: there is a new link"}
	whyExtend      = algo.Reason{Text: "a majority has renewed its lease"}
	whyLost        = algo.Reason{Text: "its lease has ended"}
	whyLapsed      = algo.Reason{Text: "its lease has ended, and it destroys the token"}
	whyStarves     = algo.Reason{Text: "ends the term: a voter knows a request that is older than all it knows"}
	whyRests       = algo.Reason{Text: "ends the term: nobody has wanted the token for a while"}
	whyStops       = algo.Reason{Text: "ends the term, since it is about to stop"}
	whyOldToken    = algo.Reason{Text: "ignores a token that it had before"}
	whyLapsedToken = algo.Reason{Text: "ends the term: the lease has ended while the token was on its way"}
	whyChecks      = algo.Reason{Text: "a program has brought a ticket, and it asks whether that is valid"}
	whyRevokes     = algo.Reason{Text: "the hold has ended, so its ticket is void"}
	whyCarries     = algo.Reason{Text: "asks for a longer lease for a hold that has a ticket"}
	whyResumed     = algo.Reason{Text: "a majority has accepted the ticket"}
	whyMoved       = algo.Reason{Text: "its program has resumed the hold elsewhere"}
	whyVoid        = algo.Reason{Text: "a voter says that the hold has ended"}
	whyLastHolder  = algo.Reason{Text: "ends the term: its last holder no longer needs it"}
	whyDrop        = algo.Reason{Text: "all voters know that the memo is removed, so they can forget it"}
	whyStay        = algo.Reason{Text: "shares the lock, and asks for more time"}
	whyWait        = algo.Reason{Text: "has the token, but there is no room: it wants to know when that holder leaves"}
	whyLeft        = algo.Reason{Text: "is inside no more"}
	whyStays       = algo.Reason{Text: "is inside, and shares the lock in another number of parts"}
	whyPresent     = algo.Reason{Text: "is still inside"}
	whyDiffers     = algo.Reason{Text: "gives up: others share the lock in another number of parts"}
	whyQueues      = algo.Reason{Text: "keeps its place in line"}
	whyTook        = algo.Reason{Text: "says where the token is, so that requests find it"}
	whyTries       = algo.Reason{Text: "a caller does not want to wait, and asks whether the lock is taken"}
	whyPassesTry   = algo.Reason{Text: "passes a try on to a peer that may have the token"}
	whyTaken       = algo.Reason{Text: "knows of a hold that keeps this request waiting"}
	whyPassesTaken = algo.Reason{Text: "passes the answer on to the peer that tries"}
)

// In these reasons, % stands for the stamp of a request.
const (
	whyPass   = "hands the token on: % has waited longest"
	whyAdmits = "admits % as a sharer, and keeps the token"
	whyTurns  = "hands the token to a voter that hears %, which has waited longest"
)
