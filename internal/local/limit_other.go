//go:build !unix

package local

import "math"

// maxDescriptors returns a number that is never reached, because this system has no such limit.
func maxDescriptors() int { return math.MaxInt }
