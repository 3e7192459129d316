//go:build !race

package longtest

// Race is true if the test was built with the race detector, which makes code several times slower.
const Race = false
