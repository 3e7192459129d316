//go:build !linux

package local

// Process names this process to the peer on its machine, which notices when it has ended;
// empty if that cannot be.
func Process() string { return "" }
