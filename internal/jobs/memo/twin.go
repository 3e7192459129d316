package memo

import (
	"fmt"

	"github.com/conchlock/conch/internal/text/labelparts"
)

// twinWarnings warns a skipped start if its own machine has just done the run as another user, or by
// another path. An application that is installed twice does that, and its second copy would never run.
func (m *Memo) twinWarnings(s Start) []string {
	done, listed := m.success(s.Key)
	own := decodeRun(encodeRun(s.Run))
	if !listed || own.Host() != done.Host() {
		return nil
	}
	started := m.ClusterTime(s.At)
	if s.Schedule != nil { // The start may have waited for long.
		started = m.started(s)
	}
	// A run that began long after this start may be an operator's rerun.
	justDone := started.After(done.At.Add(-ClockTolerance)) && started.Before(done.At.Add(done.Took+ClockTolerance))
	differs := otherInstallation(own.By, done.By)
	warned := !sameProgram(own.Program, done.Program)
	if isTwin := justDone && differs; !isTwin || warned {
		return nil
	}
	return []string{fmt.Sprintf("this start is skipped, because %s has just done %s on this machine. "+
		"If that is a different job, give each job a name of its own, such as shop/cleanup and blog/cleanup", done.By, runName(done.Key))}
}

// otherInstallation reports whether two default labels differ in the user or in the program's path.
func otherInstallation(one, other string) bool {
	a, okA := labelparts.Of(one)
	b, okB := labelparts.Of(other)
	return okA && okB && (a.User != b.User || !a.MayName(b.Program) && !b.MayName(a.Program))
}
