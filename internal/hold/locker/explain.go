package locker

// PeerStopping is the reason for a hold that is let go because its peer stops. Its holder has not failed.
// The history stores this text, and alerts compare it, so its wording cannot change.
const PeerStopping = "its peer is stopping"

// ProgramDied is the reason for a hold whose program has ended without releasing it.
const ProgramDied = "its program died"

// Ending says why a hold ends, for the history.
type Ending struct {
	Reason string
	// Lost says that the program has died, or has stopped its work because it was losing the hold. In both
	// cases, the hold cannot go on at another peer.
	Lost bool
}

// Explainer is a Hold whose end the history can give a reason for.
type Explainer interface {
	// Explain says why the hold is about to end. Only the first call counts.
	Explain(Ending)
}
