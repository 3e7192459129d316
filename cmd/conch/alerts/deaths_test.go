package alerts

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/health/problems"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// deaths are four leads of "app" on web1 that were lost just now.
func deaths(s *scene) {
	for ago := 4 * 10 * time.Second; ago > 0; ago -= 10 * time.Second {
		start := s.leads.At.Add(-ago)
		s.leads.Holds = append(s.leads.Holds, view.Hold{
			Lock: "app", Label: "v2", Host: "web1", Asked: start, Start: start, End: start.Add(time.Second),
			Outcome: view.OutcomeLost, Reason: "its program died",
		})
	}
}

func unreadHistory(s *scene) { s.leads = view.Holds{} }

func TestDecideDeaths(t *testing.T) {
	const keepDying = `NEW: the leaders of app keep failing. The last was v2 on web1 \(lost: its program died\). ` +
		`.* conch history app .* must close its client first.`
	reported := sends(keepDying, 0, deaths)
	play(t, map[string][]step{
		"repaired":                  {reported, silent(minute, deaths), silent(5*minute, ledSince(2*minute)), sends(steadyAgain, hour, ledSince(2*minute))},
		"removed":                   {reported, sends("OVER: app no longer fails, but nobody leads it", hour)},
		"an unreadable history":     {reported, silent(minute, unreadHistory), silent(2*minute, deaths)},
		"a steady leader":           {silent(0, deaths, ledSince(-hour))},
		"another team's service":    {silent(0, deaths, prefixed)},
		"the command's cause first": {sends(keepFailing, 0, deaths, crashes(2))},
		"the dead do not lead":      {sends(keepDying+"\n"+nobodyLeads, 0, deaths, appExpected)},
	})
}

func TestOneMessageForAFailingFunction(t *testing.T) {
	longtest.Skip(t)
	inSite(t, func(s *site) {
		ctx, stop := context.WithCancel(s.t.Context())
		var restarting sync.WaitGroup
		restarting.Go(func() {
			for ctx.Err() == nil {
				_ = s.Peer("b").Lead(ctx, "app", func(context.Context, *conch.Hold) error { return errors.New("password") })
				<-time.After(10 * time.Second)
			}
		})
		synctest.Sleep(time.Minute)
		s.once("abc", `NEW: the leaders of app keep failing. The last was .* \(the leader's function failed\). .* for the others.`+seen)

		stop()
		restarting.Wait()
		s.lock("app", conch.AsLeader())
		s.round("abc", "")
		synctest.Sleep(problems.SteadyLead)
		s.once("abc", steadyAgain+seen)
	})
}
