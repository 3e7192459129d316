package fence

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// forbidChown makes the system kill the process if this thread calls fchown.
func forbidChown() error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FCHOWN, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_KILL_PROCESS},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}

	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return errno
	}
	return nil
}

// A service whose unit has SystemCallFilter=~@privileged can write its own file, and one of root.
func TestServiceWithoutChown(t *testing.T) {
	const variable = "FENCE_TEST_SERVICE_DIR"
	dir := os.Getenv(variable)
	if dir == "" {
		dir = serviceDir(t, 0o755)
		if err := os.WriteFile(filepath.Join(dir, "of-root"), nil, 0o644); err != nil {
			t.Fatal(err)
		}

		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestServiceWithoutChown$")
		child.Env = append(os.Environ(), variable+"="+dir)
		if out, err := child.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}

	runtime.LockOSThread()
	if err := errors.Join(syscall.Setgroups(nil), syscall.Setgid(team), syscall.Setuid(service), forbidChown()); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"new", "of-root"} {
		f := open(t, filepath.Join(dir, name))
		for token := Token(1); token <= 2; token++ {
			if err := f.WriteFile(t.Context(), "report", token, nil, 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	syscall.Exit(0) // This user may not write the files of -cover.
}
