package reservation

import "time"

// These limits say how long a holder waits during an outage. Scripts with timeouts depend on them.
// The Python package has its limits in _client/_patience.py.
const (
	// ShortOutage covers the restart of a peer. It ends before cron's next minute, so that starts do
	// not pile up.
	ShortOutage = 45 * time.Second
	// minPatience is what a start that has waited still gets.
	minPatience = 10 * time.Second
	// StopTime is how long a job that was told to stop still waits to record its result.
	StopTime = 15 * time.Second
	// ReleaseTime is how long Unlock waits for the removal of a long lease.
	ReleaseTime = 15 * time.Second
	// CloseTime replaces ReleaseTime for Close, and for a Lock that has failed.
	CloseTime = 2 * time.Second
	// WarnTime is how long Unlock waits for its warning to be printed.
	WarnTime = time.Second
)

// Patience returns how long a holder with a long lease waits for an absent peer, or for disks that
// refuse a write. It is 0 without a lease.
func Patience(lease time.Duration) time.Duration { return min(lease, ShortOutage) }

// PatienceLeft returns how long a start that has the lock waits to be recorded. If each start in a queue
// kept the lock for its whole patience, a full store would make them pile up.
func PatienceLeft(patience, waited time.Duration) time.Duration {
	return max(patience-waited, min(patience, minPatience))
}

// WarnAfter returns how long a renewal may take before the holder is warned.
func WarnAfter(lease time.Duration) time.Duration { return min(lease/5, time.Minute) }
