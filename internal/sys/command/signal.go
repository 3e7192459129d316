package command

import (
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"syscall"
)

// HasSignals reports whether a command can be asked to end before it is killed.
const HasSignals = runtime.GOOS != "windows"

// signalNames are the signals that a command can be sent on purpose.
var signalNames = map[string]syscall.Signal{
	"HUP": syscall.SIGHUP, "INT": syscall.SIGINT, "QUIT": syscall.SIGQUIT, "TERM": syscall.SIGTERM,
}

// ParseSignal reads a signal as people write it: TERM, SIGTERM, usr1.
func ParseSignal(text string) (syscall.Signal, error) {
	if !HasSignals {
		return 0, errors.New("there are no signals on Windows: omit the flag")
	}
	if s, ok := signalNames[strings.TrimPrefix(strings.ToUpper(text), "SIG")]; ok {
		return s, nil
	}
	names := slices.Sorted(maps.Keys(signalNames))
	return 0, fmt.Errorf("signal %q: use one of %s", text, strings.Join(names, ", "))
}
