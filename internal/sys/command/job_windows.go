package command

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unsafe"

	"golang.org/x/sys/windows"
)

const (
	// killedCode is the exit code of the processes of a job that was killed, as after SIGKILL.
	killedCode = 128 + 9
	// jobPrefix and the name in jobEnv make the name of a job object.
	jobPrefix = "conch-job-"

	attributeJobList = 0x2000d // PROC_THREAD_ATTRIBUTE_JOB_LIST, since Windows 10
	jobQuery         = 0x0004  // JOB_OBJECT_QUERY
	jobTerminate     = 0x0008  // JOB_OBJECT_TERMINATE
)

// kernel returns a function of the system that package windows lacks.
func kernel(name string) *windows.LazyProc {
	return windows.NewLazySystemDLL("kernel32.dll").NewProc(name)
}

// closeHandle closes a handle, which fails only if it is not valid.
func closeHandle(handle windows.Handle) { _ = windows.CloseHandle(handle) }

// job is a job object: the command and all its descendants. The system kills them when the last
// handle of the job is closed, so only the runner may keep one.
type job windows.Handle

func newJob(name string) (job, error) {
	handle, err := windows.CreateJobObject(nil, windows.StringToUTF16Ptr(jobPrefix+name))
	if err != nil {
		return 0, os.NewSyscallError("CreateJobObject", err)
	}
	j := job(handle)
	if err := j.limit(windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE); err != nil {
		j.close()
		return 0, err
	}
	return j, nil
}

// openJob opens a job that still has a handle elsewhere.
func openJob(name string, access uintptr) (j job, ok bool) {
	handle, _, _ := kernel("OpenJobObjectW").Call(access, 0, uintptr(unsafe.Pointer(windows.StringToUTF16Ptr(jobPrefix+name))))
	return job(handle), handle != 0
}

func (j job) limit(flags uint32) error {
	info := &windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION{}
	info.BasicLimitInformation.LimitFlags = flags
	var pin runtime.Pinner // The call takes the address as a number.
	pin.Pin(info)
	defer pin.Unpin()
	_, err := windows.SetInformationJobObject(windows.Handle(j), windows.JobObjectExtendedLimitInformation, uintptr(unsafe.Pointer(info)), uint32(unsafe.Sizeof(*info)))
	return os.NewSyscallError("SetInformationJobObject", err)
}

func (j job) close() { closeHandle(windows.Handle(j)) }

func (j job) kill() error {
	return os.NewSyscallError("TerminateJobObject", windows.TerminateJobObject(windows.Handle(j), killedCode))
}

// start creates the command's process inside the job, so that it is never outside. The process runs
// only after its thread is resumed.
func (j job) start(c *Command, env []string) (p windows.ProcessInformation, err error) {
	program, line, err := c.commandLine()
	if err != nil {
		return p, err
	}
	program16, badProgram := windows.UTF16PtrFromString(program)
	line16, badLine := windows.UTF16PtrFromString(line)
	attributes, err := windows.NewProcThreadAttributeList(1)
	if err := cmp.Or(badProgram, badLine, err); err != nil {
		return p, err
	}
	defer attributes.Delete()
	if err := attributes.Update(attributeJobList, unsafe.Pointer(&j), unsafe.Sizeof(j)); err != nil {
		return p, err
	}
	info := windows.StartupInfoEx{ProcThreadAttributeList: attributes.List()}
	info.Cb, info.Flags = uint32(unsafe.Sizeof(info)), windows.STARTF_USESTDHANDLES
	files := c.spec.redirect(uintptr(windows.Stdin), uintptr(windows.Stdout), uintptr(windows.Stderr))
	info.StdInput, info.StdOutput, info.StdErr = windows.Handle(files[0]), windows.Handle(files[1]), windows.Handle(files[2])
	for _, std := range []windows.Handle{info.StdInput, info.StdOutput, info.StdErr} {
		_ = inherit(std, true) // There may be none.
	}
	const flags = windows.CREATE_SUSPENDED | windows.EXTENDED_STARTUPINFO_PRESENT | windows.CREATE_UNICODE_ENVIRONMENT
	err = windows.CreateProcess(program16, line16, nil, nil, true, flags, &environmentBlock(env)[0], nil, &info.StartupInfo, &p)
	return p, err
}

// inherit decides whether new processes get a handle.
func inherit(handle windows.Handle, on bool) error {
	var flags uint32
	if on {
		flags = windows.HANDLE_FLAG_INHERIT
	}
	return windows.SetHandleInformation(handle, windows.HANDLE_FLAG_INHERIT, flags)
}

// environmentBlock returns our environment, in which added replaces the entries with the same names,
// as CreateProcess wants it.
func environmentBlock(added []string) []uint16 {
	env := (&exec.Cmd{Env: append(os.Environ(), added...)}).Environ() // It keeps the last of each name.
	key := func(entry string) string { name, _, _ := strings.Cut(entry, "="); return strings.ToUpper(name) }
	slices.SortStableFunc(env, func(a, b string) int { return strings.Compare(key(a), key(b)) })
	return utf16.Encode([]rune(strings.Join(env, "\x00") + "\x00\x00"))
}

// members returns the IDs of the job's processes, or of the first ones. Empty is true only if there
// certainly is none.
func (j job) members() (pids []uintptr, empty bool) {
	list := &struct { // JOBOBJECT_BASIC_PROCESS_ID_LIST
		assigned, listed uint32
		pids             [64]uintptr
	}{}
	var pin runtime.Pinner
	pin.Pin(list)
	defer pin.Unpin()
	err := windows.QueryInformationJobObject(windows.Handle(j), windows.JobObjectBasicProcessIdList, uintptr(unsafe.Pointer(list)), uint32(unsafe.Sizeof(*list)), nil)
	if err != nil && !errors.Is(err, windows.ERROR_MORE_DATA) {
		return nil, false
	}
	return list.pids[:list.listed], err == nil && list.assigned == 0
}

// processes returns the job's processes for people.
func (j job) processes() (list []Process) {
	pids, _ := j.members()
	for _, pid := range pids {
		list = append(list, Process{int(pid), programOf(uint32(pid))})
	}
	return list
}

func programOf(pid uint32) string {
	process, err := windows.OpenProcess(windows.PROCESS_QUERY_LIMITED_INFORMATION, false, pid)
	if err != nil {
		return "process"
	}
	defer closeHandle(process)
	path := make([]uint16, windows.MAX_LONG_PATH)
	size := uint32(len(path))
	if windows.QueryFullProcessImageName(process, 0, &path[0], &size) != nil {
		return "process"
	}
	return filepath.Base(windows.UTF16ToString(path[:size]))
}

// Inside reports whether this process descends from the command of another process, which has called Run.
func Inside(runner int) bool {
	return slices.ContainsFunc(strings.Fields(os.Getenv(jobEnv)), func(name string) bool {
		if !strings.HasPrefix(name, strconv.Itoa(runner)+".") {
			return false
		}
		j, ok := openJob(name, jobQuery)
		if !ok {
			return false
		}
		defer j.close()
		var inside int32
		known, _, _ := kernel("IsProcessInJob").Call(uintptr(windows.CurrentProcess()), uintptr(j), uintptr(unsafe.Pointer(&inside)))
		return known != 0 && inside != 0
	})
}
