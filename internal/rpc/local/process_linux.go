package local

import (
	"fmt"
	"os"
	"strings"
)

// Process names this process to the peer on its machine, which notices when it has ended;
// empty if that cannot be. See OpenRequest in proto/conch/v1.
func Process() string { return ProcessName(os.Getpid()) }

// ProcessName names a process in the PID namespace of this one.
func ProcessName(pid int) string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	space, failed := os.Readlink("/proc/self/ns/pid")
	if err != nil || failed != nil {
		return ""
	}
	return fmt.Sprintf("%s %s %d", strings.TrimSpace(string(boot)), space, pid)
}
