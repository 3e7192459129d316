package labelparts

import "cmp"

// WaitsAhead says that a waiter keeps later requests out of a shared lock. Who is a result of On,
// and share is as in view.Waiter.
func WaitsAhead(who, share string) string {
	wanted := "the whole lock"
	if share != "" {
		wanted = share + " of the lock"
	}
	return cmp.Or(who, "another caller") + " waits for " + wanted + ", and later requests wait behind it"
}
