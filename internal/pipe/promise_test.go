package pipe

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// kinds has the fields of each kind of hold.
var kinds = map[string]string{
	"plain":      `"lock":"x"`,
	"shared":     `"lock":"x","shared":true`,
	"slots":      `"lock":"x","slots":3,"take":2`,
	"leader":     `"lock":"x","leader":true`,
	"job":        `"lock":"x","once":"k"`,
	"long lease": `"lock":"x","lease":"1m"`,
}

func forEachKind(t *testing.T, test func(t *testing.T, cluster *conchtest.Cluster, p *program, fields string)) {
	for name, fields := range kinds {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) { test(t, cluster, p, fields) })
		})
	}
}

// onSlowClock returns when a deadline passes for a program whose clock has lost a twelfth since a moment.
func onSlowClock(since, deadline time.Time) time.Time {
	return since.Add(deadline.Sub(since) * 12 / 11)
}

func TestHoldLastsWhileItIsKept(t *testing.T) {
	forEachKind(t, func(t *testing.T, cluster *conchtest.Cluster, p *program, fields string) {
		b := p.hold(fields)
		entered := rival(t, cluster.Peer("b"), "x")
		for end := time.Now().Add(90 * time.Second); time.Now().Before(end); {
			previous := b.deadline
			if a := p.keep(b, time.Nanosecond); a.Error != "" || time.Until(previous) < time.Second {
				t.Fatalf("the next promise came %s before the deadline: %+v", time.Until(previous), a)
			}
		}

		released := time.Now()
		p.must(`"op":"release","of":%d`, b.ID)
		if after := (<-entered).Sub(released); after < 0 || after > time.Second {
			t.Errorf("the next holder entered %s after the release", after)
		}
	})
}

func TestFrozenProgramLosesItsLock(t *testing.T) {
	forEachKind(t, func(t *testing.T, cluster *conchtest.Cluster, p *program, fields string) {
		b := p.hold(fields)
		entered := rival(t, cluster.Peer("b"), "x")
		p.keep(b, 2*ttl)

		frozen := time.Now()
		last := p.send(`"op":"keep","of":%d`, b.ID)
		next := <-entered
		b.extend(frozen, p.await(last))

		limit := ttl * 3 / 2
		if strings.Contains(fields, "lease") {
			limit = 70 * time.Second
		}
		if end := onSlowClock(frozen, b.deadline); next.Before(end) || next.Sub(frozen) > limit {
			t.Errorf("the next holder entered %s after the freeze, and the promise had %s", next.Sub(frozen), end.Sub(frozen))
		}
		p.expect("LOST", `"op":"keep","of":%d`, b.ID)
		p.expect("LOST", `"op":"setNote","of":%d,"note":"late"`, b.ID)
		p.expect("LOST", `"op":"complete","of":%d`, b.ID)
		p.expect("LOST", `"op":"release","of":%d`, b.ID)
		p.expect("INVALID", `"op":"keep","of":%d`, b.ID)
	})
}

// A client that is cut off is to its peer what a frozen or killed server is.
func TestPromiseEndsBeforeTheLease(t *testing.T) {
	forEachKind(t, func(t *testing.T, cluster *conchtest.Cluster, p *program, fields string) {
		b := p.hold(fields)
		entered := rival(t, cluster.Peer("b"), "x")
		p.keep(b, ttl)

		cut := time.Now()
		cluster.CutClient(p.client)
		a := p.keep(b, time.Hour)
		told := time.Now()
		if next := <-entered; a.Error != "LOST" || next.Before(b.deadline) || told.Before(b.deadline) {
			t.Errorf("the promise had %s, the next holder entered after %s, and keep said after %s: %+v", b.deadline.Sub(cut), next.Sub(cut), told.Sub(cut), a)
		}
	})
}

func TestHoldSurvivesARollingRestart(t *testing.T) {
	forEachKind(t, func(t *testing.T, cluster *conchtest.Cluster, p *program, fields string) {
		b := p.hold(fields)
		var restarts sync.WaitGroup
		restarts.Go(func() {
			for _, name := range []string{"a", "b", "c"} {
				time.Sleep(2 * ttl)
				cluster.Restart(name)
			}
		})
		defer restarts.Wait()

		for end := time.Now().Add(8 * ttl); time.Now().Before(end); {
			previous := b.deadline
			if a := p.keep(b, time.Nanosecond); a.Error != "" || !time.Now().Before(previous) {
				t.Fatalf("the hold has ended: %+v", a)
			}
		}
		p.must(`"op":"release","of":%d`, b.ID)
	})
}

func TestOnlyAQuickAndCheapGrantHasAPromise(t *testing.T) {
	forEachKind(t, func(t *testing.T, cluster *conchtest.Cluster, p *program, fields string) {
		quick := p.must(`"op":"acquire",%s`, fields)
		isCostly := strings.Contains(fields, "once") || strings.Contains(fields, "lease")
		if (quick.Valid == 0) != isCostly {
			t.Errorf("a grant without a wait: %+v", quick)
		}
		p.must(`"op":"cancel","of":%d`, quick.ID)

		// The program freezes while it waits.
		first := lockAt(t, cluster.Peer("b"), "x")
		id := p.send(`"op":"acquire",%s`, fields)
		time.Sleep(time.Second)
		_ = first.Unlock()
		late := p.await(id)
		granted := time.Now()
		if took := (<-rival(t, cluster.Peer("c"), "x")).Sub(granted); late.Error != "" || late.Valid != 0 || took > 3*time.Second {
			t.Errorf("the next holder waited %s behind %+v", took, late)
		}
		p.expect("LOST", `"op":"keep","of":%d`, id)
		p.must(`"op":"cancel","of":%d`, id)

		if again := p.hold(fields); again.Unfinished {
			t.Errorf("a run that has never begun counts as unfinished")
		}
	})
}

func TestKeepTellsOfARequestOnce(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		b := p.hold(`"lock":"x"`)
		p.keep(b, ttl)
		id := p.send(`"op":"keep","of":%d`, b.ID)
		if _, err := cluster.Peer("b").AskHolder(t.Context(), "x", conch.Request{By: "ops", Reason: "upgrade"}); err != nil {
			t.Fatal(err)
		}
		if a := p.await(id); !strings.Contains(a.AskedBy, "ops") || a.Reason != "upgrade" || a.Valid == 0 {
			t.Errorf("got %+v", a)
		}

		sent := time.Now()
		if a := p.must(`"op":"keep","of":%d`, b.ID); a.AskedBy != "" || time.Since(sent) == 0 {
			t.Errorf("the next keep has waited %s for %+v", time.Since(sent), a)
		}
	})
}

func TestKeepTellsOfAForcedEndAtOnce(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		b := p.hold(`"lock":"x"`)
		sent := time.Now()
		id := p.send(`"op":"keep","of":%d`, b.ID)
		go func() {
			_, _ = cluster.Peer("b").EndAnyHold(t.Context(), "x", conch.Request{By: "ops", Reason: "stuck"})
		}()

		if a := p.await(id); a.Error != "LOST" || !strings.Contains(a.Message, "stuck") || time.Since(sent) > 100*time.Millisecond {
			t.Errorf("after %s: %+v", time.Since(sent), a)
		}
		p.expect("LOST", `"op":"release","of":%d,"lost":true`, b.ID)
	})
}

func TestHistorySaysWhyAHoldHasEnded(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(p *program, b *belief)
		want string
	}{
		"freeze":  {func(*program, *belief) { time.Sleep(2 * ttl) }, "lost: " + programLate},
		"lost":    {func(p *program, b *belief) { p.must(`"op":"release","of":%d,"lost":true`, b.ID) }, "lost: "},
		"failure": {func(p *program, b *belief) { p.must(`"op":"release","of":%d,"failure":""`, b.ID) }, "the leader's function failed"},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
				b := p.hold(`"lock":"x","leader":true`)
				p.keep(b, ttl)
				c.end(p, b)

				time.Sleep(time.Second)
				list, err := cluster.Client("b").Holds(t.Context(), view.HoldsQuery{Lock: "x"})
				if err != nil || len(list.Holds) != 1 || !strings.Contains(list.Holds[0].Explain(), c.want) {
					t.Errorf("got %+v, %v, want %q", list.Holds, err, c.want)
				}
			})
		})
	}
}

// Programs freeze and lose their peers at random. Their beliefs in one lock must never overlap.
func TestBeliefsNeverOverlap(t *testing.T) {
	for seed := range uint64(longtest.Rounds(3, 20, 100)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				cluster := conchtest.New(t, 3)
				env.Open(cluster).Delay(time.Millisecond, 40*time.Millisecond)

				var inside overlapCheck
				var programs sync.WaitGroup
				for i, peers := range []string{"a,b", "b,c", "c,a", "a"} {
					p, chance := startProgram(t, cluster, peers), rand.New(rand.NewPCG(seed, uint64(i)))
					programs.Go(func() {
						// A pause can spoil any request, so each program asks until it has worked often enough.
						for worked, tries := 0, 0; worked < 4 && tries < 100; tries++ {
							if misbehave(cluster, p, chance, &inside) {
								worked++
							}
						}
					})
				}
				programs.Wait()

				if inside.entries != 16 {
					t.Errorf("the programs have worked %d times, want 16", inside.entries)
				}
			})
		})
	}
}

// misbehave holds a lock once, and follows the rules of the protocol as well as its pauses and cuts allow.
func misbehave(cluster *conchtest.Cluster, p *program, chance *rand.Rand, inside *overlapCheck) (worked bool) {
	pause := func() {
		if chance.IntN(4) == 0 {
			time.Sleep(time.Duration(chance.Int64N(int64(ttl * 3 / 2))))
		}
	}
	b := new(belief)
	call := func(fields string, args ...any) answer {
		sent := time.Now()
		pause()
		a := p.call(fields, args...)
		pause()
		b.extend(sent, a)
		return a
	}

	grant := call(`"op":"acquire","lock":"x"`)
	if grant.Error == "" && grant.Valid == 0 {
		call(`"op":"keep","of":%d`, grant.ID)
	}
	if !time.Now().Before(b.deadline) {
		p.call(`"op":"cancel","of":%d`, grant.ID)
		return false
	}

	inside.enter(p.t, grant.Token, b.deadline)
	if chance.IntN(4) == 0 {
		cluster.CutClient(p.client)
		defer cluster.HealClient(p.client)
	}
	for range chance.IntN(4) {
		previous := b.deadline
		if call(`"op":"keep","of":%d`, grant.ID).Error != "" || !time.Now().Before(previous) {
			break
		}
		inside.believe(p.t, grant.Token, b.deadline)
	}
	inside.believe(p.t, grant.Token, time.Now())
	p.call(`"op":"release","of":%d`, grant.ID)
	return true
}

// overlapCheck knows until when the latest holder believes in its lock.
type overlapCheck struct {
	mu      sync.Mutex
	token   uint64
	until   time.Time
	entries int
}

func (c *overlapCheck) enter(t *testing.T, token uint64, until time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if token <= c.token || time.Now().Before(c.until) {
		t.Errorf("token %d enters while %d is valid for %s", token, c.token, time.Until(c.until))
	}
	c.token, c.until = token, until
	c.entries++
}

func (c *overlapCheck) believe(t *testing.T, token uint64, until time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if token == c.token {
		c.until = until
	} else if until.After(time.Now()) {
		t.Errorf("token %d is renewed after %d has entered", token, c.token)
	}
}
