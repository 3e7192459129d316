package pipe

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

const job = `"lock":"x","once":"k"`

func TestOnlyCompleteMakesAJobDone(t *testing.T) {
	release := func(fields string) func(*program, uint64) {
		return func(p *program, id uint64) { p.must(`"op":"release","of":%d%s`, id, fields) }
	}
	complete := func(then string) func(*program, uint64) {
		return func(p *program, id uint64) {
			p.send(`"op":"complete","of":%d`, id)
			p.must(`"op":%q,"of":%d`, then, id)
		}
	}
	for name, c := range map[string]struct {
		end            func(p *program, id uint64)
		next, recorded string
		unfinished     bool
	}{
		"complete and release": {end: complete("release"), next: "DONE"},
		"complete and cancel":  {end: complete("cancel"), next: "DONE"},
		"release":              {end: release(""), next: "NO_ATTEMPTS", recorded: "without a call of complete"},
		"failure":              {end: release(`,"failure":"no paper\n` + strings.Repeat("ä", 500) + `\ud83d"`), next: "NO_ATTEMPTS", recorded: "no paper"},
		"loss":                 {end: release(`,"lost":true`), next: "NO_ATTEMPTS", unfinished: true},
		"freeze":               {end: func(*program, uint64) { time.Sleep(2 * ttl) }, next: "NO_ATTEMPTS", unfinished: true},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
				env.Open(cluster).Delay(time.Millisecond, 20*time.Millisecond)
				c.end(p, p.hold(job).ID)

				skip := p.expect(c.next, `"op":"acquire",%s`, job)
				if skip.Key != "k" || !strings.HasPrefix(skip.Message, `lock "x": `) || strings.Contains(skip.Message, "conch.") {
					t.Errorf("the next start: %+v", skip)
				}
				history, err := cluster.Peer("b").History(t.Context(), "x")
				if err != nil || len(history.Runs) != 1 || !strings.Contains(history.Runs[0].Error, c.recorded) {
					t.Errorf("the record has %+v, %v", history.Runs, err)
				}
				if c.next == "NO_ATTEMPTS" && p.hold(job+`,"attempts":2`).Unfinished != c.unfinished {
					t.Errorf("unfinished is not %t", c.unfinished)
				}
			})
		})
	}
}

func TestRecordNamesTheProgram(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		p.must(`"op":"complete","of":%d`, p.hold(job).ID)
		history, err := cluster.Peer("b").History(t.Context(), "x")
		if err != nil || len(history.Runs) != 1 || history.Runs[0].By != "the shop" || history.Runs[0].Program != "shop" {
			t.Errorf("got %+v, %v", history, err)
		}
	})
}

func TestKeysOfSchedules(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *conchtest.Cluster, p *program) {
		day, _ := conch.CalendarPeriod(time.Now(), conch.Day, "America/Lima", 3*time.Hour)
		hour, _ := conch.Period(time.Now(), time.Hour, 0)
		for fields, want := range map[string]string{
			`"lock":"a","every":"day","zone":"America/Lima","at":"3h"`:          day,
			`"lock":"b","every":"1h","hungAfter":"10m"`:                         hour,
			`"lock":"c","schedule":"0 3 * * *","zone":"Asia/Tokyo","grace":6e4`: "2000-01-01T03:00",
		} {
			if got := p.hold(fields).Key; !strings.HasPrefix(got, want) {
				t.Errorf("%s: the key is %q, want %q", fields, got, want)
			}
		}
	})
}

func TestCancelReturnsTheAttempt(t *testing.T) {
	for name, before := range map[string]func(*conchtest.Cluster, *program){
		"at once":           func(*conchtest.Cluster, *program) {},
		"after the promise": func(*conchtest.Cluster, *program) { time.Sleep(2 * time.Minute) },
		"during an outage": func(cluster *conchtest.Cluster, p *program) {
			cluster.CutClient(p.client)
			time.Sleep(ttl * 9 / 10) // The lease has not ended yet.
			time.AfterFunc(3*time.Second, func() { cluster.HealClient(p.client) })
		},
		"after an outage": func(cluster *conchtest.Cluster, p *program) {
			cluster.CutClient(p.client)
			time.Sleep(2 * time.Minute)
			cluster.HealClient(p.client)
		},
	} {
		for kind, fields := range map[string]string{"job": job, "long lease": job + `,"lease":"1m"`} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
					b := p.hold(fields)
					before(cluster, p)
					p.must(`"op":"cancel","of":%d`, b.ID)

					history, err := cluster.Peer("b").History(t.Context(), "x")
					if err != nil || len(history.Runs) != 0 {
						t.Errorf("the record has %+v, %v", history.Runs, err)
					}
					if p.hold(fields).Unfinished {
						t.Error("a run that has never begun counts as unfinished")
					}
				})
			})
		}
	}
}

func TestCancelRepeatsAnUndoThatHasFailed(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		grant := p.must(`"op":"acquire",%s`, job)
		cluster.CutClient(p.client)
		time.Sleep(time.Minute)
		cluster.HealClient(p.client)

		p.must(`"op":"cancel","of":%d`, grant.ID)
		p.hold(job)
	})
}

func TestCancelSaysThatTheAttemptStaysUsed(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		b := p.hold(job)
		lockAt(t, cluster.Peer("b"), "x")
		if a := p.expect("FAILED", `"op":"cancel","of":%d`, b.ID); !strings.Contains(a.Message, "may keep its attempt") {
			t.Errorf("got %+v", a)
		}
	})
}

func TestLateCancelKeepsWhatOthersHaveWritten(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		const older = `"lock":"x","once":"older"`
		p.must(`"op":"release","of":%d`, p.hold(older).ID)
		b := p.hold(job)
		if _, err := cluster.Peer("b").Forget(t.Context(), "x", 0, "older", conch.Request{By: "ops", Reason: "again"}); err != nil {
			t.Fatal(err)
		}

		p.must(`"op":"cancel","of":%d`, b.ID)
		p.hold(older)
	})
}

func TestCancelKeepsAnEarlierRunUnfinished(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *conchtest.Cluster, p *program) {
		const twice = job + `,"attempts":2`
		p.must(`"op":"release","of":%d,"lost":true`, p.hold(twice).ID)
		for _, blocked := range []time.Duration{0, 2 * ttl, 0} {
			b := p.hold(twice)
			if !b.Unfinished {
				t.Fatal("the first run no longer counts as unfinished")
			}
			time.Sleep(blocked)
			p.must(`"op":"cancel","of":%d`, b.ID)
		}
	})
}

func TestLateCancelLeavesALaterRunAlone(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *conchtest.Cluster, p *program) {
		first := p.hold(job + `,"attempts":2`)
		time.Sleep(2 * ttl)
		p.must(`"op":"release","of":%d,"lost":true`, p.hold(job+`,"attempts":2`).ID)

		p.expect("FAILED", `"op":"cancel","of":%d`, first.ID)
		p.expect("NO_ATTEMPTS", `"op":"acquire",%s,"attempts":2`, job)
	})
}

// The cancel comes at each moment between the request and the grant, and after that.
func TestCancelCrossesTheGrant(t *testing.T) {
	forEachKind(t, func(t *testing.T, cluster *conchtest.Cluster, p *program, fields string) {
		p.must(`"op":"cancel","of":%d`, p.hold(fields).ID)
		env.Open(cluster).Delay(10*time.Millisecond, 10*time.Millisecond)

		seen := make(map[string]bool)
		for delay := time.Duration(0); delay < 150*time.Millisecond; delay += 5 * time.Millisecond {
			if err := lockAt(t, cluster.Peer("b"), "x").Unlock(); err != nil {
				t.Fatal(err)
			}
			id := p.send(`"op":"acquire",%s`, fields)
			time.Sleep(delay)
			p.must(`"op":"cancel","of":%d`, id)
			seen[p.await(id).Error] = true

			canceled := time.Now()
			if took := (<-rival(t, cluster.Peer("c"), "x")).Sub(canceled); took > time.Second {
				t.Fatalf("after a cancel at %s, the lock stays taken for %s", delay, took)
			}
		}
		if len(seen) != 2 || !seen[""] || !seen["CANCELED"] {
			t.Errorf("the answers were %v, want grants and CANCELED", seen)
		}
	})
}

func TestCallsOfAHoldKeepTheirOrder(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		env.Open(cluster).Delay(time.Millisecond, 20*time.Millisecond)
		b := p.hold(`"lock":"x"`)
		keep := p.send(`"op":"keep","of":%d`, b.ID)
		var calls []uint64
		for _, note := range []string{"1", "2", "3"} {
			calls = append(calls, p.send(`"op":"setNote","of":%d,"note":%q`, b.ID, note))
		}
		read := p.send(`"op":"note","of":%d`, b.ID)
		calls = append(calls, p.send(`"op":"setNote","of":%d,"note":"4"`, b.ID), p.send(`"op":"release","of":%d`, b.ID))

		for _, id := range calls {
			if a := p.await(id); a.Error != "" {
				t.Errorf("got %+v", a)
			}
		}
		if during, after := p.await(read), p.must(`"op":"note","lock":"x"`); during.Note != "3" || after.Note != "4" {
			t.Errorf("the note was %+v, and then %+v", during, after)
		}
		if a := p.await(keep); a.Error != "CANCELED" {
			t.Errorf("the open keep: %+v", a)
		}
	})
}

func setDisks(cluster *conchtest.Cluster, fault virtual.DiskFault) {
	for _, name := range []string{"a", "b", "c"} {
		env.Open(cluster).SetDiskFault(name, fault)
	}
}

func TestHungDiskDoesNotKeepTheLockOfAFrozenProgram(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		b := p.hold(`"lock":"x"`)
		setDisks(cluster, virtual.Hung)
		defer setDisks(cluster, virtual.NoFault)

		frozen := time.Now()
		p.expect("TIMEOUT", `"op":"setNote","of":%d,"note":"1"`, b.ID)
		if took := (<-rival(t, cluster.Peer("b"), "x")).Sub(frozen); took > ttl*3/2 {
			t.Errorf("the next holder waited %s", took)
		}
	})
}

func TestSuccessIsRecordedAfterTheProgramHasLeft(t *testing.T) {
	for name, leave := range map[string]func(*program){"freeze": func(*program) { time.Sleep(3 * ttl) }, "exit": (*program).exit} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
				b := p.hold(job)
				setDisks(cluster, virtual.Hung)
				time.AfterFunc(ttl+time.Second, func() { setDisks(cluster, virtual.NoFault) })
				p.send(`"op":"complete","of":%d`, b.ID)
				leave(p)

				cluster.CutClient(p.client)
				startProgram(t, cluster, "b").expect("DONE", `"op":"acquire",%s`, job)
			})
		})
	}
}

func TestSuccessThatIsNotRecordedKeepsItsAttempt(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		b := p.hold(job)
		cluster.CutClient(p.client)
		if a := p.call(`"op":"complete","of":%d`, b.ID); a.Error == "" {
			t.Fatalf("got %+v without a peer", a)
		}
		cluster.HealClient(p.client)

		p.must(`"op":"cancel","of":%d`, b.ID)
		p.expect("NO_ATTEMPTS", `"op":"acquire",%s`, job)
	})
}

func TestEndOfInputIsACrash(t *testing.T) {
	forEachKind(t, func(t *testing.T, cluster *conchtest.Cluster, p *program, fields string) {
		b := p.hold(fields)
		entered := rival(t, cluster.Peer("b"), "x")
		p.keep(b, ttl)
		keep := p.send(`"op":"keep","of":%d`, b.ID)
		p.exit()
		synctest.Wait()
		cluster.CutClient(p.client) // The process exits.

		if next := <-entered; next.Before(b.deadline) {
			t.Errorf("the next holder entered %s before the end of the promise", b.deadline.Sub(next))
		}
		if a := p.await(keep); a.Error != "CANCELED" {
			t.Errorf("the open keep: %+v", a)
		}
		if b.Key != "" {
			startProgram(t, cluster, "b").expect("NO_ATTEMPTS", `"op":"acquire",%s`, fields)
		}
	})
}

func TestSlowCallDoesNotKeepTheLocksOfADeadProgram(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		b := p.hold(job)
		lockAt(t, cluster.Peer("b"), "x")
		lead := p.hold(`"lock":"lead","leader":true`)
		entered := rival(t, cluster.Peer("b"), "lead")
		p.send(`"op":"cancel","of":%d`, b.ID) // It waits for the job's lock.

		died := time.Now()
		p.exit()
		if next := <-entered; next.Before(lead.deadline) || next.Sub(died) > ttl*3/2 {
			t.Errorf("the next leader entered after %s", next.Sub(died))
		}
		list, err := cluster.Client("b").Holds(t.Context(), view.HoldsQuery{Lock: "lead"})
		if err != nil || !slices.ContainsFunc(list.Holds, func(h view.Hold) bool { return h.Explain() == "lost: its program died" }) {
			t.Errorf("got %+v, %v", list.Holds, err)
		}
	})
}

func TestEndOfInputLetsWritesFinish(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		env.Open(cluster).Delay(5*time.Millisecond, 5*time.Millisecond)
		p.hold(`"lock":"other"`)
		b := p.hold(job)
		calls := []uint64{p.send(`"op":"setNote","of":%d,"note":"n"`, b.ID), p.send(`"op":"complete","of":%d`, b.ID), p.send(`"op":"release","of":%d`, b.ID)}
		p.exit()
		for _, id := range calls {
			if a := p.await(id); a.Error != "" {
				t.Errorf("got %+v", a)
			}
		}
	})
}

func TestEndOfInputGivesBackWhatHasNotBegun(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		lockAt(t, cluster.Peer("b"), "taken")
		p.must(`"op":"acquire",%s`, job)
		waiter, note := p.send(`"op":"acquire","lock":"taken"`), p.send(`"op":"note","lock":"x"`)
		watcher := p.send(`"op":"leader","lock":"y","seen":%q`, p.must(`"op":"leader","lock":"y"`).Seen)

		closed := time.Now()
		p.exit()
		startProgram(t, cluster, "b").hold(job)
		if took := time.Since(closed); took > time.Second {
			t.Errorf("the job was free after %s", took)
		}
		for id, want := range map[uint64]string{waiter: "CANCELED", watcher: "CANCELED", note: ""} {
			if a := p.await(id); a.Error != want {
				t.Errorf("got %+v, want the error %q", a, want)
			}
		}
	})
}
