package lock

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
)

// start runs a line of conch with a command after it. The input stays open.
func start(t *testing.T, addr, line string, command ...string) *child.Process {
	t.Helper()
	return child.Start(t, child.Self(slices.Concat(strings.Fields(line), []string{"--"}, command)...), "CONCH_ADDR="+addr)
}

// process is a handle, which stays valid after the process has ended.
type process windows.Handle

func open(t *testing.T, pid string) process {
	t.Helper()
	id, _ := strconv.Atoi(pid)
	handle, err := windows.OpenProcess(windows.SYNCHRONIZE|windows.PROCESS_TERMINATE|windows.PROCESS_SUSPEND_RESUME, false, uint32(id))
	if err != nil {
		t.Fatalf("process %q: %v", pid, err)
	}
	t.Cleanup(func() {
		_ = windows.TerminateProcess(handle, 1) // It has usually ended.
		_ = windows.CloseHandle(handle)
	})
	return process(handle)
}

func (p process) ended() bool {
	event, err := windows.WaitForSingleObject(windows.Handle(p), 0)
	return err == nil && event == windows.WAIT_OBJECT_0
}

func (p process) call(t *testing.T, name string) {
	t.Helper()
	if status, _, _ := windows.NewLazySystemDLL("ntdll.dll").NewProc(name).Call(uintptr(p)); status != 0 {
		t.Fatalf("%s: %v", name, windows.NTStatus(status))
	}
}

// keeperOf returns the child of conch lock that is this program, and is not its command.
func keeperOf(t *testing.T, runner int, job ...string) process {
	t.Helper()
	all, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPPROCESS, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = windows.CloseHandle(all) }() // The handle is valid.
	p := windows.ProcessEntry32{Size: uint32(unsafe.Sizeof(windows.ProcessEntry32{}))}
	for err = windows.Process32First(all, &p); err == nil; err = windows.Process32Next(all, &p) {
		if int(p.ParentProcessID) != runner || slices.Contains(job, strconv.Itoa(int(p.ProcessID))) {
			continue
		}
		// An orphan keeps its parent's ID, which the runner may have got since.
		if started(p.ProcessID) >= started(uint32(runner)) && strings.EqualFold(windows.UTF16ToString(p.ExeFile[:]), filepath.Base(os.Args[0])) {
			return open(t, strconv.Itoa(int(p.ProcessID)))
		}
	}
	t.Fatalf("there is no keeper: %v", err)
	return 0
}

// started returns when a process was created, or 0 if it is gone.
func started(pid uint32) int64 {
	handle, err := windows.OpenProcess(windows.PROCESS_QUERY_LIMITED_INFORMATION, false, pid)
	if err != nil {
		return 0
	}
	defer func() { _ = windows.CloseHandle(handle) }() // The handle is valid.
	var created, other windows.Filetime
	if windows.GetProcessTimes(handle, &created, &other, &other, &other) != nil {
		return 0
	}
	return created.Nanoseconds()
}

func TestCommandsOnWindows(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	batch, packaged := filepath.Join(t.TempDir(), "a job.cmd"), filepath.Join(t.TempDir(), "WindowsApps", "app.cmd")
	if err := errors.Join(os.Mkdir(filepath.Dir(packaged), 0o700), os.WriteFile(packaged, []byte("@exit 0\r\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(batch, []byte("@echo %1 %2\r\n@exit 3\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		line    string
		command []string
		code    int
		want    string
	}{
		{"lock x", role("exit", "7"), 7, ""},
		{"lock x", role("print", "$CONCH_LOCK", `a "b" c\`, "", "é&%PATH%"), 0, `x|a "b" c\||é&%PATH%`},
		{"lock x --shell", []string{`echo "%CONCH_LOCK% y"& exit 4`}, 4, `"x y"`},
		{"lock x", []string{batch, "one", "two three"}, 3, `one "two three"`},
		{"lock x", []string{batch, "100%"}, 126, "a batch file cannot be given"},
		{"lock x", []string{packaged}, 0, "is from the Microsoft Store"},
		{"lock x", []string{"no-such-program"}, 127, "not found"},
		{"lock x --on-ask TERM", role("exit", "0"), exit.Misused, "no signals on Windows"},
		{"lock x --kill-after 1s", role("exit", "0"), 0, "--kill-after is ignored"},
		{"lock x --max-time 1ms", role("stay"), exit.TimedOut, "and was ended"},
		{"lock job --once k --attempts 2", role("exit", "5"), 5, ""},
		{"lock job --once k --attempts 2", role("print", "$CONCH_KEY"), 0, "k"},
		{"lock job --once k --attempts 2", role("exit", "6"), 0, ""},
		{"lock x", slices.Concat([]string{os.Args[0], "lock", "x", "--"}, role("exit", "0")), exit.NotAcquired, "it would wait for itself"},
		{"lock x", slices.Concat(role("start", os.Args[0], "lock", "x", "--"), role("exit", "0")), 0, "it would wait for itself"},
	} {
		r := start(t, addr, c.line, c.command...)
		if code := r.Wait(); code != c.code || !strings.Contains(r.Printed(), c.want) {
			t.Errorf("%s -- %q: exit %d, %q; want %d, %q", c.line, c.command, code, r.Printed(), c.code, c.want)
		}
	}
}

// Whatever happens to conch lock, its command and a detached child end before the next holder begins.
func TestNoOverlapOnWindows(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	for _, name := range []string{"killed", "suspended", "forced", "killed-while-keeper-suspended"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first := start(t, addr, "lock --ttl 4s "+name, role(append([]string{"both"}, role("stay")...)...)...)
			pids := []string{first.Line(), first.Line()}
			job := []process{open(t, pids[0]), open(t, pids[1])}
			runner := open(t, strconv.Itoa(first.Process.Pid))
			next := child.Start(t, child.Self("hold", name), "CONCH_ADDR="+addr)
			switch name {
			case "killed-while-keeper-suspended":
				keeperOf(t, first.Process.Pid, pids...).call(t, "NtSuspendProcess")
				fallthrough
			case "killed":
				_ = first.Process.Kill() // If this fails, so does the wait below.
			case "suspended":
				runner.call(t, "NtSuspendProcess")
			case "forced":
				if code, _, stderr := runConch(t, "unlock", name, "--force", "--reason", "a test", "--addr", addr); code != exit.OK {
					t.Fatal(stderr)
				}
			}
			if line := next.Line(); !job[0].ended() || !job[1].ended() {
				t.Errorf("the first job still runs after the next holder has printed %q", line)
			}
			if name == "suspended" {
				runner.call(t, "NtResumeProcess")
			}
			if !strings.HasPrefix(name, "killed") {
				first.Exits(exit.Lost)
			}
			next.Finish()
		})
	}
}

// Without a keeper, nothing would end the command if conch lock were suspended.
func TestKeeperKilledOnWindows(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	for _, command := range [][]string{role("stay"), role(append([]string{"start"}, role("stay")...)...)} {
		r := start(t, addr, "lock x --once k --attempts 3", command...)
		pid := r.Line()
		worker := open(t, pid)
		if slices.Contains(command, "start") {
			r.Await("left in the background by the command")
		}
		if err := windows.TerminateProcess(windows.Handle(keeperOf(t, r.Process.Pid, pid)), 1); err != nil {
			t.Fatal(err)
		}
		r.Await("the command was killed, because its keeper has ended")
		if r.Exits(137); !worker.ended() {
			t.Errorf("%q still runs", command)
		}
	}
	start(t, addr, "lock x --once k --attempts 3", role("exit", "7")...).Exits(7) // Neither run counts as done.
}

func TestLeftBehindOnWindows(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	r := start(t, addr, "lock x", role(append([]string{"start"}, role("wait")...)...)...)
	r.Await("left in the background by the command")
	start(t, addr, "lock x --try", role("exit", "0")...).Exits(exit.NotAcquired)
	r.Finish()

	r = start(t, addr, "lock x --command-only", role(append([]string{"start"}, role("wait")...)...)...)
	left := open(t, r.Line())
	conchtest.Wait(t, "conch lock to end", func() bool {
		code, _, _ := runConch(t, "leader", "x", "--addr", addr)
		return code != exit.OK
	})
	if start(t, addr, "lock x", role("exit", "0")...).Exits(0); left.ended() {
		t.Error("--command-only has ended a background process")
	}
}

func TestLeadOnWindows(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	r := start(t, addr, "lead x", role("print", "$CONCH_TOKEN")...)
	if first, second := r.Line(), r.Line(); first == second {
		t.Errorf("both runs have the token %s", first)
	}
}

// Jobs that take part in the cluster themselves share a peer in the background.
func TestSharedPeerOnWindows(t *testing.T) {
	t.Parallel()
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	flags := " --name a --peer a=" + addrs[0]
	first := start(t, "", "lock x"+flags, role("wait")...)
	first.Line()
	start(t, "", "lock y"+flags, role("exit", "7")...).Exits(7)
	first.Finish()
}
