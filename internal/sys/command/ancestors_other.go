//go:build !linux && !windows

package command

import (
	"os/exec"
	"strconv"
	"strings"
)

// parentOf returns the parent of a process, or 0 if it has none or that is unknown.
func parentOf(pid int) int {
	output, _ := exec.Command("ps", "-o", "ppid=", "-p", strconv.Itoa(pid)).Output()
	parent, _ := strconv.Atoi(strings.TrimSpace(string(output)))
	return parent
}
