//go:build !unix

package inbound

import "math"

// maxDescriptors returns a number that is never reached, because this system has no such limit.
func maxDescriptors() int { return math.MaxInt }
