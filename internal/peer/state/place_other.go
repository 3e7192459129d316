//go:build !unix

package state

// checkPlace finds nothing, because Windows neither moves nor deletes an open file.
func (*file) checkPlace() error { return nil }
