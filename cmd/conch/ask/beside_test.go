package ask

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/peer/records"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/view"
)

// shelf has a list of jobs, and counts those that it hands out.
type shelf struct {
	records.Source
	jobs []view.Job // sorted
	read int
}

func (s *shelf) Jobs(_ context.Context, prefix, after string) (list view.Jobs, next string, _ error) {
	const page = 1600
	for _, j := range s.jobs {
		if len(list.Jobs) == page {
			next = list.Jobs[page-1].Name
			break
		}
		if j.Name > after && strings.HasPrefix(j.Name, prefix) {
			list.Jobs = append(list.Jobs, j)
		}
	}
	s.read += len(list.Jobs)
	return list, next, nil
}

// invoices returns a shelf with a job for each of so many invoices, between the jobs invoice and report.
func invoices(count int) *shelf {
	failed := func(name string) view.Job {
		return view.Job{Name: name, State: view.JobFailed, Failing: true, Failure: &view.Failure{Count: 1, ExitCode: 3}}
	}
	s := &shelf{jobs: []view.Job{failed("invoice")}}
	for i := range count {
		s.jobs = append(s.jobs, view.Job{Name: fmt.Sprintf("invoice/%06d", i), State: view.JobOK})
	}
	s.jobs = append(s.jobs, failed("report"))
	return s
}

// output returns what a command prints on standard output, whatever its result.
func output(t *testing.T, c *client.Client, run func(*cobra.Command, *client.Client) error) string {
	var out strings.Builder
	cmd := new(cobra.Command)
	cmd.SetContext(t.Context())
	cmd.SetOut(&out)
	cmd.SetErr(new(strings.Builder))
	_ = run(cmd, c)
	return out.String()
}

func TestEverydayCommandsReadFewJobs(t *testing.T) {
	t.Parallel()
	const many = 20_000
	why := func(lock string) func(*cobra.Command, *client.Client) error {
		return (&viewOptions{lock: lock, write: show.Why}).runView
	}
	asJSON := viewOptions{json: true}
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 1).Client("a")
		for _, test := range []struct {
			command  string
			run      func(*cobra.Command, *client.Client) error
			invoices int
			readsAll bool
			prints   string
		}{
			{"why free", why("free"), many, false, "free"},
			{"why invoice", why("invoice"), many, false, "exit code 3"},
			{"status --check", (&statusOptions{check: true}).runStatus, many, false, "conch jobs --check"},
			{"status --check", (&statusOptions{check: true}).runStatus, 2000, true, "2 failed, 2000 ok"},
			{"status --check --json", (&statusOptions{viewOptions: asJSON, check: true}).runStatus, many, true, `"report"`},
			{"status", new(statusOptions).runStatus, many, true, "report failed"},
		} {
			s := invoices(test.invoices)
			env.Seal(c, records.Source(s))
			text := output(t, c, test.run)
			if readsAll := s.read > test.invoices/2; readsAll != test.readsAll || !strings.Contains(text, test.prints) {
				t.Errorf("conch %s reads %d of %d jobs, and prints\n%.2000s", test.command, s.read, len(s.jobs), text)
			}
		}
	})
}

func TestFailedListDoesNotLookEmpty(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 4, func(cfg *conch.Config) { cfg.Voters = []string{"a", "b", "c"} })
		c := cluster.Client("d")
		commands := []func(*cobra.Command, *client.Client) error{
			new(jobsOptions).runJobs,
			(&jobsOptions{viewOptions: viewOptions{lock: "shop/"}}).runJobs,
		}
		var empty []string
		for _, run := range commands {
			empty = append(empty, output(t, c, run))
		}

		cluster.Cut("d")
		<-time.After(time.Minute)
		for _, run := range commands {
			if text := output(t, c, run); !strings.HasPrefix(text, "cannot tell") || slices.Contains(empty, text) {
				t.Errorf("without voters, the list is %q", text)
			}
		}
	})
}
