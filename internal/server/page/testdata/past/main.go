// Command past prints a backup of jobs that have run for months, for the tests of the page.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/peer/records"
	"github.com/conchlock/conch/view"
)

type job struct {
	name, cron string
	took       time.Duration
	// story has a letter for each scheduled time, up to the present: s for a success, f for a failure,
	// and - for no run.
	story string
	line  view.Crontab // zero unless conch cron starts the job
}

func main() {
	n := flag.Int("jobs", 8, "number of jobs, at least 8")
	crontab := flag.String("crontab", "", "make the jobs the lines of a crontab with this `name`")
	tenants := flag.String("tenants", "tenant-%03d/export", "`format` of the names of the jobs after the eighth")
	late := flag.Bool("late", false, "add the job audit, whose run was due five minutes ago")
	flag.Parse()
	// Every run is over by now, and no other is due during a test.
	daily := func(ago time.Duration) string { return fmt.Sprintf("0 %d * * *", time.Now().UTC().Add(-ago).Hour()) }
	good := func(n int) string { return strings.Repeat("s", n) }
	jobs := []job{
		{name: "nightly-report", cron: daily(time.Hour), took: 6 * time.Minute, story: good(31) + "---" + good(22) + "-" + good(4) + "f"},
		{name: "sync-prices", cron: daily(3 * time.Hour), took: 40 * time.Second, story: good(20) + "-"},
		{name: "newsletter", cron: daily(2 * time.Hour), took: time.Minute, story: good(3)},
		{name: "db-backup", cron: daily(8 * time.Hour), took: 20 * time.Minute, story: good(100)},
		{name: "cleanup", cron: daily(6 * time.Hour), took: time.Second, story: good(9) + "f" + good(5)},
		{name: "invoices", cron: daily(4 * time.Hour), took: time.Minute, story: good(10)},
		{name: "reindex", cron: daily(5 * time.Hour), took: time.Minute, story: good(10)},
		{name: "renew-certificates", cron: daily(12 * time.Hour), took: time.Second, story: good(1)},
	}
	for i := len(jobs); i < *n; i++ {
		story := "ss"
		if i%100 == 0 {
			story = "sff"
		}
		jobs = append(jobs, job{name: fmt.Sprintf(*tenants, i), cron: daily(2 * time.Hour), took: time.Minute, story: story})
	}
	if *late {
		due := time.Now().UTC().Add(-5 * time.Minute)
		jobs = append(jobs, job{name: "audit", cron: due.Format("4 15 * * *"), took: time.Minute, story: "ss-"})
	}
	if *crontab != "" {
		jobs = asLines(jobs, *crontab)
	}
	slices.SortFunc(jobs, func(a, b job) int { return strings.Compare(a.name, b.name) })
	must(records.SaveAll(context.Background(), source{jobs: jobs}, os.Stdout, audit.Author{By: "past"}))
}

// asLines puts jobs into a crontab. The second one has not been due since its line was added.
func asLines(jobs []job, crontab string) []job {
	jobs[1].story = ""
	for i := range jobs {
		j := &jobs[i]
		j.name = crontab + "/" + j.name
		j.line = view.Crontab{
			Name: crontab, File: "/etc/conch/cron/" + crontab, Line: 2*i + 3, Dir: "/home/" + crontab,
			Since: time.Now().AddDate(0, 0, -len(j.story)),
		}
	}
	return jobs
}

type source struct {
	records.Source
	jobs []job
}

func (s source) Save(context.Context, string, audit.Author) (records.Backup, string, error) {
	b := records.Backup{Token: 1000}
	for _, j := range s.jobs {
		b.Memos = append(b.Memos, records.Saved{Lock: j.name, Text: string(must(j.record().Encode()))})
	}
	return b, "", nil
}

func (j job) record() *memo.Memo {
	m, schedule := new(memo.Memo), must(period.Cron(j.cron, "UTC"))
	if j.line.Name != "" {
		m.Declare(j.line, schedule, memo.DefaultGrace, j.line.Since)
	}

	random := rand.New(rand.NewPCG(1, uint64(len(j.name))))
	for i, result := range j.story {
		if result == '-' {
			continue
		}
		token, at := algo.Token(i+1), schedule.At(time.Now()).Start().AddDate(0, 0, i+1-len(j.story))
		run := memo.Run{At: at, By: fmt.Sprintf("deploy@web%d (process %d, %s)", 1+random.IntN(3), 4000+i, j.name)}
		run.Key = must(m.BeginStart(memo.Start{Run: run, Schedule: &schedule, Started: at, Grace: memo.DefaultGrace}, token)).Key
		took := j.took + j.took*time.Duration(i+random.IntN(30))/100
		if result == 'f' {
			must(m, m.Fail(token, at.Add(took/3), 3, "exit code 3"))
		} else {
			must(m, m.Complete(run, token, at.Add(took)))
		}
	}
	return m
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
