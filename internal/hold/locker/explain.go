package locker

// Explainer is a Hold whose end the history can give a reason for.
type Explainer interface {
	// Explain says why the hold is about to end. Only the first call counts. The argument final says that its
	// program is certainly out, so that the hold cannot go on at another peer.
	Explain(reason string, final bool)
}
