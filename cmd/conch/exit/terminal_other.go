//go:build !unix

package exit

// IgnoreTerminal does nothing where a terminal stops no process.
func IgnoreTerminal() {}
