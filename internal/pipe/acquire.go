package pipe

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/cmdjob"
	"github.com/conchlock/conch/internal/hold/option"
	"github.com/conchlock/conch/internal/jobs/period"
)

// acquireRequest asks for a lock. A field is a pointer if its zero value must not count as absent.
type acquireRequest struct {
	head
	Lock   string    `json:"lock"`
	Wait   *duration `json:"wait"`
	Try    bool      `json:"try"`
	Shared bool      `json:"shared"`
	Slots  *int      `json:"slots"`
	Take   *int      `json:"take"`
	Lease  *duration `json:"lease"`
	Label  string    `json:"label"`
	Leader bool      `json:"leader"`

	Once      *string   `json:"once"`
	Every     *string   `json:"every"`
	Schedule  *string   `json:"schedule"`
	Zone      string    `json:"zone"`
	At        duration  `json:"at"`
	Grace     *duration `json:"grace"`
	HungAfter *duration `json:"hungAfter"`
	Attempts  *int      `json:"attempts"`
	Rerun     bool      `json:"rerun"`
}

func (r *acquireRequest) begin(s *server, c *call) (work, error) {
	m, err := r.mutex(s.Config)
	if err != nil {
		return nil, invalid("%v", err)
	}

	h := &hold{leads: r.Leader}
	s.holds[c.id], c.waits = h, true
	return h.inTurn(func() (answer, error) {
		held, err := r.await(c, m)
		return s.grant(c, h, held, r.isCheap(), err)
	}), nil
}

// await waits for the lock.
func (r *acquireRequest) await(c *call, m *conch.Mutex) (*conch.Hold, error) {
	switch {
	case r.Try || r.Wait != nil && *r.Wait == 0:
		return m.TryLock(c.ctx)
	case r.Leader && r.Wait == nil:
		warn := func(text string) { slog.Warn("conch: "+text, "lock", m.Name()) }
		return cmdjob.AwaitCapacity(c.ctx, warn, func() (*conch.Hold, error) { return m.Lock(c.ctx) })
	}
	return m.Lock(c.ctx)
}

// isCheap reports whether little is lost if the lock is promised to a program that has frozen meanwhile.
// A job would lose an attempt, and others would have to wait for the whole of a long lease.
func (r *acquireRequest) isCheap() bool { return !r.isJob() && r.Lease == nil }

func (r *acquireRequest) isJob() bool { return r.keys() > 0 || r.Rerun }

// keys counts the fields that give a job its key.
func (r *acquireRequest) keys() (n int) {
	for _, key := range []*string{r.Once, r.Every, r.Schedule} {
		if key != nil {
			n++
		}
	}
	return n
}

// check refuses fields that do not go together. Package conch would explain that by the names of Go's options.
func (r *acquireRequest) check() error {
	isShared := r.Shared || r.Slots != nil
	switch {
	case r.Wait != nil && *r.Wait < 0:
		return errors.New("wait is negative")
	case r.Try && r.Wait != nil && *r.Wait > 0:
		return errors.New("try and wait contradict each other: use only one")
	case r.Shared && r.Slots != nil:
		return errors.New("shared and slots contradict each other: use only one")
	case r.Take != nil && r.Slots == nil:
		return errors.New("take needs slots")
	case isShared && (r.isJob() || r.Lease != nil):
		return errors.New("a job or a long lease needs the whole lock: leave out shared and slots")
	case r.keys() > 1:
		return errors.New("once, every and schedule contradict each other: use only one")
	case r.At != 0 && r.Every == nil:
		return errors.New("at needs every")
	case r.Zone != "" && r.Every == nil && r.Schedule == nil:
		return errors.New("zone needs every or schedule")
	case r.Grace != nil && r.Schedule == nil:
		return errors.New("grace needs schedule")
	case (r.Attempts != nil || r.HungAfter != nil) && !r.isJob():
		return errors.New("attempts and hungAfter need once, every or schedule")
	case r.Every != nil && !hasUnit(*r.Every):
		return errors.New(`every needs day, week, month, or a duration with a unit, such as "90m"`)
	}
	return nil
}

// mutex returns the lock with the options of the request, or what is wrong with them.
func (r *acquireRequest) mutex(cfg Config) (*conch.Mutex, error) {
	err := r.check()
	if err != nil {
		return nil, err
	}
	job, err := r.jobOptions(cfg.Program)
	if err != nil {
		return nil, err
	}

	var m *conch.Mutex
	switch {
	case r.Shared:
		m = cfg.Client.RWMutex(r.Lock).RLocker()
	case r.Slots != nil:
		m = cfg.Client.Semaphore(r.Lock, *r.Slots).Locker(*cmp.Or(r.Take, new(1)))
	default:
		m = cfg.Client.Mutex(r.Lock)
	}
	m = m.With(append(job, r.lockOptions()...)...)
	return m, cmdjob.Check(m)
}

func (r *acquireRequest) lockOptions() (options []conch.Option) {
	if r.Label != "" {
		options = append(options, conch.WithLabel(r.Label))
	}
	if r.Wait != nil && *r.Wait > 0 {
		options = append(options, conch.WithWait(time.Duration(*r.Wait)))
	}
	if r.Lease != nil {
		options = append(options, conch.WithLease(time.Duration(*r.Lease)))
	}
	if r.Leader {
		options = append(options, conch.AsLeader())
	}
	return options
}

func (r *acquireRequest) jobOptions(program string) ([]conch.Option, error) {
	if !r.isJob() {
		return nil, nil
	}

	options := []conch.Option{conch.WithProgram(program)}
	switch {
	case r.Once != nil:
		options = append(options, conch.Once(*r.Once))
	case r.Schedule != nil:
		options = append(options, conch.Schedule(*r.Schedule, r.Zone))
	case r.Every != nil:
		periods, err := period.New(*r.Every, r.Zone, time.Duration(r.At))
		if err != nil {
			return nil, fmt.Errorf("every %.40q: %w", *r.Every, err)
		}
		options = append(options, option.Following(periods))
	}

	if r.Grace != nil {
		options = append(options, conch.WithGrace(time.Duration(*r.Grace)))
	}
	if r.HungAfter != nil {
		options = append(options, conch.WithHungAfter(time.Duration(*r.HungAfter)))
	}
	if r.Attempts != nil {
		options = append(options, conch.WithAttempts(*r.Attempts))
	}
	if r.Rerun {
		options = append(options, conch.Rerun())
	}
	return options, nil
}
