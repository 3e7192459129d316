package pipes

import "io"

// LifelineFD is the descriptor from which conch lock reads the runner's orders.
const LifelineFD = 3

// An Order is one byte on the lifeline.
type Order byte

const (
	// Withdraw tells a start to stop waiting, but lets a run go on. A signal would race with the grant.
	// Every other order and the end of the lifeline have this effect, too.
	Withdraw Order = 'w'
	// Stopping accompanies the SIGTERM with which a stopping runner ends a run.
	Stopping Order = 's'
)

// Send writes the order to a lifeline.
func (o Order) Send(lifeline io.Writer) {
	_, _ = lifeline.Write([]byte{byte(o)}) // The start may have ended.
}

// Follow reads a lifeline to its end, and calls the function for each order that arrives.
func Follow(lifeline io.Reader, withdraw, stopping func()) {
	defer withdraw()
	order := make([]byte, 1)
	for {
		if _, err := io.ReadFull(lifeline, order); err != nil {
			return
		}
		withdraw()
		if Order(order[0]) == Stopping {
			stopping()
		}
	}
}
