package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// An outsider is a client of a service that is no Go library: a package for Python or Node.js, or a command.
type outsider struct {
	name   string
	system system
	// measure adds one round's value to each of the outsider's figures.
	measure func(b *bench, c *cluster) error
}

// pythonLoads are the rows of Python's table, with the flags of python/locks.py for each.
var pythonLoads = []struct{ name, flags string }{
	{"one thread, the same name", ""},
	{"one thread, new names", "--new-names"},
	{"16 threads, the same names", "--callers 16"},
	{"16 threads, new names", "--callers 16 --new-names"},
	{"16 tasks, the same names", "--callers 16 --tasks"},
	{"16 tasks, new names", "--callers 16 --tasks --new-names"},
}

// The figures of outsiders. Those of packages follow the name of a load.
const (
	pairRate    = ": pairs a second"
	pythonCPU   = ": µs of the program's CPU time for a pair"
	commandCPU  = "ms of the command's CPU time"
	commandTime = "ms from its start to its end"
)

// outsiders measures the packages and the commands on loopback, and returns their tables.
func (b *bench) outsiders() (string, error) {
	var pythonFigures []string
	for _, figure := range []string{pairRate, pythonCPU} {
		for _, load := range pythonLoads {
			pythonFigures = append(pythonFigures, load.name+figure)
		}
	}
	python, err := b.compare("free locks in Python", pythonFigures, []outsider{
		{"Conch", conchServed(), inPython("conch", "unix:%s")},
		{"redis-py, one server", redisServers(), inPython("redis", "redis://%s")},
		{"psycopg", postgres(), inPython("postgres", "postgres://rivals@%s/postgres?sslmode=disable")},
	})
	if err != nil {
		return "", err
	}

	node, err := b.nodeTable()
	if err != nil {
		return "", err
	}

	commands, err := b.compare("`true` under a free lock", []string{commandCPU, commandTime}, []outsider{
		{"`conch lock`", conchServed(), asCommand(func(c *cluster) *exec.Cmd {
			return exec.Command(filepath.Join(c.dir, "conch"), "lock", "command", "--addr", "unix:"+c.at[0], "--", "true")
		})},
		{"`etcdctl lock`", etcd(), asCommand(func(c *cluster) *exec.Cmd {
			return exec.Command("etcdctl", "--endpoints", c.at[0], "lock", "command", "true")
		})},
	})
	return python + "\n" + node + "\n" + commands, err
}

// compare lets the outsiders take turns, and returns a table of their figures. It leaves out those
// that are not installed.
func (b *bench) compare(title string, figures []string, all []outsider) (string, error) {
	var present []outsider
	var clusters []*cluster
	for _, o := range all {
		c, err := o.system.startServers(0)
		defer c.stop()
		if err == nil {
			err = o.measure(b, c) // New peers do not vote at once, so this round does not count.
		}
		if errors.Is(err, errMissing) {
			fmt.Fprintf(os.Stderr, "%s is left out: %v\n", o.name, err)
			continue
		}
		if err != nil {
			return "", fmt.Errorf("%s: %w", o.name, err)
		}
		clear(c.figures)
		c.name = o.name
		present, clusters = append(present, o), append(clusters, c)
	}

	for round := range b.rounds {
		for i, o := range present {
			fmt.Fprintf(os.Stderr, "turn %d of %d: %s\n", round+1, b.rounds, o.name)
			if err := o.measure(b, clusters[i]); err != nil {
				return "", fmt.Errorf("%s: %w", o.name, err)
			}
		}
	}

	t := newTable(title, clusters)
	for _, figure := range figures {
		t.add(figure, func(c *cluster) string { return c.cell(figure, 1) })
	}
	return t.text.String(), nil
}

// inPython measures each of pythonLoads at the service's first server, whose address goes into url.
func inPython(service, url string) func(*bench, *cluster) error {
	return func(b *bench, c *cluster) error {
		if err := exec.Command("python3", "-c", "import psycopg, redis").Run(); err != nil {
			return fmt.Errorf("python3 with psycopg and redis-py: %w", errMissing)
		}

		for _, load := range pythonLoads {
			cmd := exec.Command("python3", "python/locks.py", service, fmt.Sprintf(url, c.at[0]), "--seconds", fmt.Sprint(b.length.Seconds()))
			cmd.Args = append(cmd.Args, strings.Fields(load.flags)...)
			cmd.Env = append(cmd.Environ(), "PYTHONPATH=../../clients/python/src")
			cmd.Stderr = os.Stderr
			out, err := cmd.Output()
			if err != nil {
				return fmt.Errorf("%s: %w", load.name, err)
			}

			var result struct{ Pairs, Seconds, CPU float64 }
			if err := json.Unmarshal(out, &result); err != nil {
				return fmt.Errorf("%s: %w", load.name, err)
			}
			c.add(load.name+pairRate, result.Pairs/result.Seconds)
			c.add(load.name+pythonCPU, 1e6*result.CPU/result.Pairs)
		}
		return nil
	}
}

// asCommand runs a command again and again. Its CPU time includes that of the children that it waits for.
func asCommand(command func(*cluster) *exec.Cmd) func(*bench, *cluster) error {
	return func(b *bench, c *cluster) error {
		var cpu, lasted []time.Duration
		for end := time.Now().Add(b.length); time.Now().Before(end); {
			cmd, began := command(c), time.Now()
			out, err := cmd.CombinedOutput()
			if errors.Is(err, exec.ErrNotFound) {
				return fmt.Errorf("%w: %w", errMissing, err)
			}
			if err != nil {
				return fmt.Errorf("%w\n%s", err, out)
			}
			lasted = append(lasted, time.Since(began))
			cpu = append(cpu, cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
		}

		c.add(commandCPU, 1000*quantile(cpu, 0.5).Seconds())
		c.add(commandTime, 1000*quantile(lasted, 0.5).Seconds())
		return nil
	}
}
