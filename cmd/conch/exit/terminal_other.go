//go:build !unix

package exit

// ignoreTerminal does nothing where a terminal stops no process.
func ignoreTerminal() {}
