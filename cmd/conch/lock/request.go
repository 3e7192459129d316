package lock

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/jobs/reservation"
)

// traceEnv names the caller's span, as CI systems and otel-cli set it. The command inherits it.
const traceEnv = "TRACEPARENT"

// request is what a command asks for, after its flags have been checked.
type request struct {
	lock    string
	share   shareFlags // how much of the lock, and which other locks
	reserve reserveFlags
	job     job
	options []conch.Option // for the lock, and for each one of --and

	label string // what others see of the holder
	trace string // the span in which it runs, as in a traceparent header

	wait      time.Duration  // for the lock; 0 for no limit
	try       bool           // Do not wait for a holder.
	maxTime   time.Duration  // under the lock; 0 for no limit
	askSignal syscall.Signal // for the command after conch ask; 0 for none

	codeNotAcquired int
	codeLost        int
	couldAddLease   bool // The message about a loss may suggest --lease.
}

// describe completes what others see of the holder with defaults, and with the caller's span.
func (r *request) describe(t teller, holder, program string) {
	if r.reserve.owner != "" {
		holder = reservation.Label(r.reserve.owner, holder)
	}
	r.label = cmp.Or(r.label, holder)
	r.job.program = cmp.Or(r.job.program, program)

	trace := os.Getenv(traceEnv)
	if trace != "" && !isTraceparent(trace) {
		t.say(fmt.Sprintf("%s %.60q is ignored: it must have the form of W3C Trace Context, 00-TRACE-SPAN-FLAGS in lower-case hexadecimal digits", traceEnv, trace))
		return
	}
	r.trace = trace
}

// isTraceparent says that a text names a span, as a traceparent header does.
func isTraceparent(text string) bool {
	form := regexp.MustCompile("^00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$") // 00 is the only version.
	return form.MatchString(text) && strings.Trim(text[3:35], "0") != "" && strings.Trim(text[36:52], "0") != ""
}

// patience returns how the flags of the request say to wait for an absent peer. Without --wait, only a job
// with a long lease waits, so that it is not missed while its peer restarts.
func (r *request) patience(t teller) patience {
	if r.wait > 0 {
		return patience{length: r.wait, waitsForAccess: true}
	}

	p := patience{announced: show.IsTerminal(t.terminal())}
	if r.job.exists() && !r.try {
		p.length = reservation.Patience(r.reserve.lease)
	}
	return p
}
