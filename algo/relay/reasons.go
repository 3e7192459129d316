package relay

import "github.com/conchlock/conch/algo"

// The reasons, as traces and stories tell them.
var (
	whyNewborn    = algo.Reason{Text: "nobody has known an earlier incarnation of it"}
	whyAdopted    = algo.Reason{Text: "says which voters it goes by"}
	whyFarewell   = algo.Reason{Text: "stops, and says that its sharers are out"}
	whyLastProbe  = algo.Reason{Text: "stops, and waits for what is still on its way"}
	whyRenewAll   = algo.Reason{Text: "asks for longer leases for a bundle of holds"}
	whyRenewedAll = algo.Reason{Text: "supports the holds of the bundle for longer"}
	whyNoBundle   = algo.Reason{Text: "does not know the members of the bundle"}
)
