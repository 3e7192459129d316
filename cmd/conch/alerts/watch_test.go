package alerts

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/health/problems"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

const pauseTime = 2 * minute

// site is three machines with conch alerts in their crontabs, in virtual time.
type site struct {
	*conchtest.Cluster
	t       *testing.T
	home    string
	expect  []string
	mailers map[string]func() error // by machine, for those that misbehave
}

func newSite(t *testing.T, kind holdkind.Kind) *site {
	return &site{Cluster: kind.Cluster(t, 3, func(cfg *conch.Config) { cfg.TTL = 20 * time.Second }), t: t, home: t.TempDir()}
}

func inSite(t *testing.T, test func(s *site)) {
	synctest.Test(t, func(t *testing.T) { test(newSite(t, holdkind.Plain)) })
}

// start is one start on a machine. It returns the messages that were sent.
func (s *site) start(name string) string {
	var failure error
	w := &watcher{
		scope:  scope{expect: s.expect},
		client: s.Client(name), lock: "alerts", who: name, warn: s.t.Logf,
		marker: marker{filepath.Join(s.home, "nonexistent", name), filepath.Join(s.home, name)},
		pause:  func(context.Context) { time.Sleep(pauseTime) },
		send: func(context.Context, string) error {
			if mailer := s.mailers[name]; mailer != nil {
				failure = mailer()
			}
			return failure
		},
	}
	if err := w.run(s.t.Context()); !errors.Is(err, failure) {
		s.t.Errorf("%s: got %v, want %v", name, err, failure)
	}
	_ = w.client.Close() // Its peer may be down.
	return strings.Join(w.sent, "")
}

// round starts the machines a second apart, and compares all their messages with a pattern.
func (s *site) round(machines, want string) {
	s.t.Helper()
	var starts sync.WaitGroup
	sent := make([]string, len(machines))
	for i, name := range machines {
		starts.Go(func() { sent[i] = s.start(string(name)) })
		time.Sleep(time.Second)
	}
	starts.Wait()
	wantText(s.t, machines, strings.Join(sent, ""), want)
}

// once is a round with messages, and another one without.
func (s *site) once(machines, want string) {
	s.t.Helper()
	s.round(machines, want)
	s.round(machines, "")
}

func (s *site) runJob(kind holdkind.Kind, result error, options ...conch.Option) {
	s.t.Helper()
	work := func(ctx context.Context, h *conch.Hold) error {
		time.Sleep(time.Second)
		if result == nil {
			return nil
		}
		return errors.Join(result, h.Fail(ctx, result)) // Without Fail, the message would lack the text.
	}
	if err := kind.Mutex(s.t, s.Peer("b"), "report").DoHold(s.t.Context(), work, append(options, conch.WithLabel("web1"))...); !errors.Is(err, result) {
		s.t.Errorf("the job returned %v, want %v", err, result)
	}
	kind.Release(s.t, s.Peer("b"), "report")
}

var errJob = errors.New("disk full")

const seen = "\n\nSeen by .."

func TestOneMessageForAFailedJob(t *testing.T) {
	longtest.Skip(t)
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		s := newSite(t, kind)
		s.round("abc", "")
		s.runJob(kind, errJob, conch.Once("1"))
		s.once("abc", newFailure+seen)
		s.runJob(kind, errJob, conch.Once("1"), conch.Rerun())
		s.round("cba", "")
		s.runJob(kind, nil, conch.Once("1"), conch.Rerun())
		s.once("cba", success+seen)
	})
}

func TestAttemptsDelayTheMessage(t *testing.T) {
	inSite(t, func(s *site) {
		for _, result := range []error{errJob, errJob, nil} {
			s.runJob(holdkind.Plain, result, conch.Once("1"), conch.WithAttempts(3))
			s.round("abc", "")
		}
		s.runJob(holdkind.Plain, errJob, conch.Once("2"), conch.WithAttempts(3))
		time.Sleep(problems.RetryTime)
		s.once("abc", newFailure+seen)
	})
}

// Each run ends between the two looks of a start, so they never see the job in the same state.
func TestAlternatingJob(t *testing.T) {
	inSite(t, func(s *site) {
		var sent string
		for _, result := range []error{nil, errJob, nil, errJob, nil, errJob} {
			next := time.After(5 * minute)
			time.AfterFunc(minute, func() { s.runJob(holdkind.Plain, result, conch.Every(5*minute, 0)) })
			sent += s.start("a")
			<-next
		}
		wantText(s.t, "six runs", sent, "NEW: report .*disk full.*"+seen)
	})
}

func TestBrokenMailerSilencesNobody(t *testing.T) {
	inSite(t, func(s *site) {
		s.mailers = map[string]func() error{
			"a": func() error { return errors.New("no mail program") },
			"b": func() error { time.Sleep(sendTime); return errors.New("it hangs") },
		}
		s.runJob(holdkind.Plain, errJob, conch.Once("1"))
		s.once("abc", newFailure+"\n\nSeen by c.")
		s.mailers["a"] = s.mailers["b"]
		s.runJob(holdkind.Plain, nil, conch.Once("1"), conch.Rerun())
		s.once("abc", success+"\n\nSeen by c.")
	})
}

func TestCrashWhileSending(t *testing.T) {
	inSite(t, func(s *site) {
		s.mailers = map[string]func() error{"a": func() error { s.Crash("a"); return errors.New("killed") }}
		s.runJob(holdkind.Plain, errJob, conch.Once("1"))
		s.round("abc", newFailure+seen)
	})
}

func TestRestartIsSilentAndOutageIsNot(t *testing.T) {
	inSite(t, func(s *site) {
		s.Stop("c")
		time.AfterFunc(minute, func() { s.Restart("c") })
		s.round("abc", "")
		s.Crash("c")
		s.Settle()
		s.once("ab", "NEW: voter c is down.*"+seen)
		s.Stop("b")
		s.once("ab", "NEW: a cannot use the cluster.*missing: b .*, c .*\nNEW: b cannot use the cluster.*")
		s.Restart("b")
		s.Restart("c")
		s.Settle()
		s.once("abc", "OVER: this problem has ended: voter c is down"+seen+"\nOVER: a can use .*\nOVER: b can use .*")
	})
}

// A peer may be too busy to answer whenever cron starts its jobs.
func TestFailedFirstLookHidesNothing(t *testing.T) {
	inSite(t, func(s *site) {
		s.runJob(holdkind.Plain, errJob, conch.Once("1"))
		s.Stop("a")
		time.AfterFunc(minute, func() { s.Restart("a") })
		s.once("a", newFailure+seen)
	})
}

func TestFullDisks(t *testing.T) {
	inSite(t, func(s *site) {
		setFull := func(full bool) {
			env.Open(s.Cluster).SetFull("b", full)
			env.Open(s.Cluster).SetFull("c", full)
			time.Sleep(minute)
		}
		reports := func(lines ...string) {
			sent := s.start("a") + s.start("a") // A voter may notice its disk only during the first start.
			lines = append(lines, "NEW: a cannot use the cluster", "NEW: voter b", "NEW: voter c")
			for _, line := range lines {
				if !strings.Contains(sent, line) || strings.Count(sent, "\n") != len(lines) {
					s.t.Fatalf("got %q, want the lines %q", sent, lines)
				}
			}
			s.round("a", "")
		}
		s.runJob(holdkind.Plain, errJob, conch.Once("1"))
		setFull(true)
		reports("NEW: report failed")
		setFull(false)
		s.once("a", newFailure+seen+"\nOVER: a can use .*")
		// The note exists now, and the next one is no larger.
		s.runJob(holdkind.Plain, nil, conch.Once("1"), conch.Rerun())
		setFull(true)
		reports()
	})
}

func TestHeldLockHidesNothing(t *testing.T) {
	inSite(t, func(s *site) {
		if _, err := s.Peer("c").Mutex("alerts").Lock(s.t.Context()); err != nil {
			s.t.Fatal(err)
		}
		s.runJob(holdkind.Plain, errJob, conch.Once("1"))
		s.once("a", `NEW: a cannot use the cluster.*lock "alerts".*\n`+newFailure)
		s.Stop("b")
		s.Settle()
		s.once("a", "NEW: voter b is down.*")
	})
}
