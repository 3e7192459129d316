package memo

import (
	"fmt"
	"regexp"
	"strings"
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
	a, b := installation(own.By), installation(done.By)
	differs := !strings.HasPrefix(a, b) && !strings.HasPrefix(b, a) // Labels may be cut at different places.
	warned := !sameProgram(own.Program, done.Program)
	if isTwin := justDone && differs; !isTwin || warned {
		return nil
	}
	return []string{fmt.Sprintf("this start is skipped, because %s has just done %s on this machine. "+
		"If that is a different job, give each job a name of its own, such as shop/cleanup and blog/cleanup", done.By, runName(done.Key))}
}

// installation returns the user and the program's path in a default label, or "" for other labels.
func installation(label string) string {
	parts := regexp.MustCompile(`(\S+@)\S+ \(process \d*([^)]*\)?)`).FindStringSubmatch(label)
	if parts == nil {
		return ""
	}
	return parts[1] + parts[2]
}
