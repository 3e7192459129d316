//go:build unix

package cron

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/child"
)

// recipe returns a marked block of the guide to jobs.
func recipe(t *testing.T, name string) string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/jobs.md")
	block := regexp.MustCompile("(?s)<!-- recipe " + name + " -->\n```\n(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatalf("the guide has no recipe %q: %v", name, err)
	}
	return string(block[1])
}

// deploy runs a recipe. Its script lasts until its input ends, and then leaves an application in the background.
func (m *machine) deploy(recipe string) *child.Process {
	m.t.Helper()
	const script = "#!/bin/sh\necho deploying; cat; touch deployed\nsleep 120 >/dev/null 2>&1 &\necho $! >application\n"
	m.must(os.WriteFile(filepath.Join(m.dir, "deploy.sh"), []byte(script), 0o700))
	m.t.Cleanup(func() { m.shell(`[ ! -e application ] || kill "$(cat application)"`).Exits(0) })

	self, err := os.Executable()
	m.must(err)
	m.must(os.Symlink(self, filepath.Join(m.dir, "conch")))
	return m.shell(`export PATH="$PWD:$PATH" CONCH_ADDR="unix:s/$1"; `+recipe, local.SocketName)
}

// awaitWaiter returns when somebody waits for a lock.
func (m *machine) awaitWaiter(lock string) {
	m.t.Helper()
	for range time.Tick(20 * time.Millisecond) {
		v, err := m.client.Look(m.t.Context(), lock)
		m.must(err)
		if len(v.Lock(lock).Waiters) > 0 {
			return
		}
	}
}

func TestRunsWaitForTheDeploymentOfTheGuide(t *testing.T) {
	for name, c := range map[string]struct {
		recipe string
		jobs   []string
	}{
		"one job":  {recipe(t, "deployment beside a job"), []string{"backup"}},
		"two jobs": {recipe(t, "deployment beside two jobs"), []string{"backup", "report"}},
	} {
		t.Run(name, func(t *testing.T) {
			var lines []string
			for _, job := range c.jobs {
				lines = append(lines, "# conch: "+job, "DUE test -e deployed && echo afterwards")
			}
			m := withMissedRuns(t, lines...)
			deployment := m.deploy(c.recipe)
			deployment.Await("deploying")

			runner := m.conch("cron shop tab")
			for _, job := range c.jobs {
				m.awaitWaiter("shop/" + job)
			}

			m.must(deployment.In.Close())
			deployment.Exits(0)
			for _, job := range c.jobs {
				runner.Await("shop/" + job + ": afterwards")
			}
		})
	}
}

func TestDeploymentOfTheGuideWaitsForARun(t *testing.T) {
	m := withMissedRuns(t, "# conch: backup", "DUE echo begun; cat go; test ! -e deployed && echo undisturbed")
	m.fifo("go")
	runner := m.conch("cron shop tab")
	runner.Await("shop/backup: begun")

	deployment := m.deploy(recipe(t, "deployment beside a job"))
	m.must(deployment.In.Close())
	m.awaitWaiter("shop/backup")
	m.open("go", "")
	runner.Await("shop/backup: undisturbed")
	deployment.Await("deploying")
	deployment.Exits(0)
}
