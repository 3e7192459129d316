package relay

import "github.com/conchlock/conch/algo/relay/internal/site"

// scope is what all parts of one lock have in common.
type scope struct {
	*Process
	site     site.Lock
	hearsay  hearsay
	loopback *lock
}
