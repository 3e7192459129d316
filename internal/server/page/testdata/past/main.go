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
)

type job struct {
	name, cron string
	took       time.Duration
	// story has a letter for each scheduled time, up to the present: s for a success, f for a failure,
	// and - for no run.
	story string
}

func main() {
	n := flag.Int("jobs", 8, "number of jobs, at least 8")
	flag.Parse()
	// Every run is over by now, and no other is due during a test.
	daily := func(ago time.Duration) string { return fmt.Sprintf("0 %d * * *", time.Now().UTC().Add(-ago).Hour()) }
	good := func(n int) string { return strings.Repeat("s", n) }
	jobs := []job{
		{"nightly-report", daily(time.Hour), 6 * time.Minute, good(31) + "---" + good(22) + "-" + good(4) + "f"},
		{"sync-prices", daily(3 * time.Hour), 40 * time.Second, good(20) + "-"},
		{"newsletter", daily(2 * time.Hour), time.Minute, good(3)},
		{"db-backup", daily(8 * time.Hour), 20 * time.Minute, good(100)},
		{"cleanup", daily(6 * time.Hour), time.Second, good(9) + "f" + good(5)},
		{"invoices", daily(4 * time.Hour), time.Minute, good(10)},
		{"reindex", daily(5 * time.Hour), time.Minute, good(10)},
		{"renew-certificates", daily(12 * time.Hour), time.Second, good(1)},
	}
	for i := len(jobs); i < *n; i++ {
		story := "ss"
		if i%100 == 0 {
			story = "sff"
		}
		jobs = append(jobs, job{fmt.Sprintf("tenant-%03d/export", i), daily(2 * time.Hour), time.Minute, story})
	}
	slices.SortFunc(jobs, func(a, b job) int { return strings.Compare(a.name, b.name) })
	must(records.SaveAll(context.Background(), source{jobs: jobs}, os.Stdout, audit.Author{By: "past"}))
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
			must(m, m.Complete(memo.Start{Run: run}, token, at.Add(took)))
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
