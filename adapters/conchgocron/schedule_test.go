package conchgocron_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-co-op/gocron/v2"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/adapters/conchgocron"
	"github.com/conchlock/conch/conchtest"
)

// Berlin's clocks skip 02:30 on 26 March 2000, and repeat it on 29 October.
func TestScheduledWhenClocksChange(t *testing.T) {
	t.Parallel()
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		expression string
		from       time.Time
		want       []string // in UTC
	}{
		{"30 2 * * 7", time.Date(2000, 3, 26, 0, 0, 0, 0, time.UTC), []string{"01:00"}},
		{"30 2 * * *", time.Date(2000, 10, 29, 0, 0, 0, 0, time.UTC), []string{"00:30"}},
		{"30 * * * *", time.Date(2000, 10, 29, 0, 0, 0, 0, time.UTC), []string{"00:30", "01:30", "02:30"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(c.from))
			peer, runs := local(t), make(chan string, 10)
			job := func(context.Context, conch.Token) error { runs <- time.Now().UTC().Format("15:04"); return nil }
			for _, location := range []*time.Location{berlin, berlin, time.UTC} {
				s, err := gocron.NewScheduler(gocron.WithLocation(location))
				if err != nil {
					t.Fatal(err)
				}
				defer func() { _ = s.Shutdown() }()
				if _, err := s.NewJob(conchgocron.Scheduled(peer.Mutex("report"), c.expression, "Europe/Berlin", job, conch.WithGrace(time.Minute))); err != nil {
					t.Fatal(err)
				}
				s.Start()
			}
			time.Sleep(3 * time.Hour)
			var got []string
			for len(runs) > 0 {
				got = append(got, <-runs)
			}
			list, err := peer.Jobs(t.Context(), "")
			if !slices.Equal(got, c.want) || err != nil || list.Jobs[0].Overdue || list.Jobs[0].Missed != 0 || list.Jobs[0].Grace != time.Minute {
				t.Errorf("%s has run at %s, want %s; %+v, %v", c.expression, got, c.want, list.Jobs, err)
			}
		})
	}
}

func TestScheduledRefusesABadExpression(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, err := gocron.NewScheduler()
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = s.Shutdown() }()
		job := func(context.Context, conch.Token) error { return nil }
		_, err = s.NewJob(conchgocron.Scheduled(conchtest.New(t, 1).Peer("a").Mutex("report"), "0 24 * * *", "", job))
		if err == nil || !strings.Contains(err.Error(), `the hour "24"`) {
			t.Error(err)
		}
	})
}
