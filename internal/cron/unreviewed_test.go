package cron

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/cmdjob"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/sys/backoff"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// yearly is a line that is never due on a site.
const yearly = "0 0 2 1 * other"

// deployment takes the lock of shop/backup, as a deployment does that brings the job's line.
func (s *site) deployment(kind holdkind.Kind) (end func()) {
	s.t.Helper()
	peer := s.cluster.Peer("c")
	hold, err := kind.Mutex(s.t, peer, "shop/backup").Lock(s.t.Context())
	s.must(nil, err)

	return func() {
		s.must(nil, hold.Unlock())
		kind.Release(s.t, peer, "shop/backup")
	}
}

// forget does what conch jobs forget does.
func (s *site) forget(ctx context.Context, job string) error {
	return cmdjob.Edit(ctx, s.cluster.Peer("c").Mutex(job), func(record *memo.Memo) { record.ForgetAll() })
}

func TestChangedLineKeepsItsRunAtATakeover(t *testing.T) {
	holdkind.Each(t, func(t *testing.T, kind holdkind.Kind) {
		onSite(t, func(s *site) {
			s.write("a b", yearly)
			s.start("a b")
			end := s.deployment(kind)
			s.write("a b", yearly, "# conch: backup", atOne+"backup", "# conch: --overlap", "* * * * * dispatch")
			s.until(1, 10)
			s.stop("a")
			s.until(1, 20)
			s.expect("backup", "")

			end()
			s.until(1, 30)
			s.expect("backup", "1b")
			s.expect("dispatch", "1a")
		})
	})
}

func TestForgottenFirstRunIsNotRepeated(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a b", yearly)
		s.start("a b")
		end := s.deployment(holdkind.Plain)
		s.write("a b", yearly, "# conch: backup", atOne+"backup")
		s.until(1, 10)
		end()

		s.until(1, 20)
		s.must(nil, s.forget(s.t.Context(), "shop/backup"))
		s.stop("a")
		s.until(2, 10)
		s.expect("backup", "1a")
	})
}

func TestCheckReportsALineThatNeverGetsItsLock(t *testing.T) {
	onSite(t, func(s *site) {
		const check = "shop/crontab-check"
		s.write("a", yearly)
		s.start("a")
		end := s.deployment(holdkind.Plain)
		s.write("a", yearly, "# conch: backup --grace 1m", atOne+"backup")
		s.until(2, 10)
		s.expectState(check, view.JobOK, "")
		s.until(3, 10)
		s.expectState(check, view.JobFailed, "shop/backup is overdue")

		end()
		s.until(4, 10)
		s.expect("backup", "1a")
		s.expectState(check, view.JobOK, "")
	})
}

// Lines are renamed, moved and removed while others hold their locks and pause them. Each run is then
// forgotten, and followed by a takeover, so only the note can keep the successor from repeating it.
func TestForgottenRunsUnderEdits(t *testing.T) {
	for seed := range longtest.Rounds[uint64](1, 4, 40) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			onSite(t, func(s *site) {
				ctx, stop := context.WithTimeout(s.t.Context(), longtest.Pick(12*time.Minute, 30*time.Minute, 40*time.Minute))
				defer stop()
				rng := rand.New(rand.NewPCG(seed, 1))
				var versions [3]int
				s.write("a b c", crontabWith(versions)...)
				s.start("a b c")

				var operators sync.WaitGroup
				every := func(minutes int, act func(rng *rand.Rand, job string)) {
					rng := rand.New(rand.NewPCG(rng.Uint64(), 2))
					operators.Go(func() {
						for backoff.Sleep(ctx, moment(rng, minutes)+upTo(rng, 3*time.Second)) {
							act(rng, fmt.Sprintf("shop/j%d%c", rng.IntN(len(versions)), 'a'+rng.IntN(2)))
						}
					})
				}
				every(3, func(rng *rand.Rand, _ string) {
					versions[rng.IntN(len(versions))] = rng.IntN(8)
					s.write("a b c", crontabWith(versions)...)
				})
				every(6, func(rng *rand.Rand, job string) {
					pausing := conch.Pausing{Length: time.Second + upTo(rng, 2*time.Minute)}
					_, _ = s.cluster.Peer("c").StorePause(ctx, job, pausing, conch.Request{By: "operator"})
				})
				for range 3 {
					every(2, func(rng *rand.Rand, job string) {
						_ = s.cluster.Peer("c").Mutex(job).Do(ctx, func(ctx context.Context, _ conch.Token) error {
							backoff.Sleep(ctx, upTo(rng, 5*time.Minute))
							return nil
						})
					})
				}

				runs := s.forgetRuns(ctx, rng) // The judge fails the test if a time gets a second run.
				operators.Wait()
				if runs < 3 {
					t.Errorf("only %d runs have begun, so the test shows little", runs)
				}
			})
		})
	}
}

// crontabWith returns a file with a line for each number below 8, which chooses its name and its schedule.
func crontabWith(versions [3]int) []string {
	lines := []string{"# conch-defaults: --lease 1m", yearly}
	for i, v := range versions {
		name, minute := 'a'+v/4, v%4
		if minute < 3 {
			lines = append(lines, fmt.Sprintf("# conch: j%d%c", i, name), fmt.Sprintf("%d-59/3 * * * * work%d", minute, i))
		}
	}
	return lines
}

// forgetRuns forgets the job of each run, and then restarts the active runner. It also restarts that runner
// at random. When ctx ends, it returns the number of runs.
func (s *site) forgetRuns(ctx context.Context, rng *rand.Rand) (seen int) {
	for backoff.Sleep(ctx, time.Second) {
		active, job := "a", ""
		s.locked(func() {
			if s.judge.active != nil {
				active = s.judge.active.name
			}
			if runs := s.judge.runs; len(runs) > seen {
				seen, job = len(runs), runs[len(runs)-1].job
			}
		})

		if job != "" {
			soon, cancel := context.WithTimeout(ctx, 5*time.Second)
			_ = s.forget(soon, job) // An operator may have got the lock first.
			cancel()
		}
		if job != "" || rng.IntN(90) == 0 {
			s.stop(active)
			s.start(active)
		}
	}
	return seen
}

func TestRenamedLineRepeatsNoRunWhenItsGroupIsMerged(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", yearly, "# conch: old", atOne+"backup")
		s.start("a")
		end := s.deployment(holdkind.Plain)
		s.until(2, 10)

		// The last of these edits fills the note, so the renamed line joins the oldest group.
		lines := []string{yearly, "# conch: backup", atOne + "backup"}
		s.write("a", lines...)
		for i := range 7 {
			s.until(3+i, 10)
			lines = append(lines, fmt.Sprint("0 0 2 1 * more", i))
			s.write("a", lines...)
		}

		s.until(11, 10)
		end()
		s.until(12, 10)
		s.expect("backup", "1a")
	})
}

func TestCheckDoesNotReportALineThatIsAboutToRun(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", yearly)
		s.start("a")
		s.until(0, 30)
		s.stop("a")
		s.write("a", yearly, "# conch: backup --grace 2m", atOne+"backup")
		s.until(5, 10)

		s.start("a")
		s.until(5, 40)
		s.expect("backup", "1a")
		s.expectState("shop/crontab-check", view.JobOK, "")
	})
}
