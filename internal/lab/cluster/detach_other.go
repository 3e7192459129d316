//go:build !unix && !windows

package cluster

import "os/exec"

// detach does nothing where process groups are something else.
func detach(*exec.Cmd) {}
