package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"sync"
	"time"
)

// nodeLoads are the rows of the table of Node.js, with the task of node/locks.ts for each.
var nodeLoads = []struct {
	name string
	task task
}{
	{"one caller, the same name", task{Callers: 1}},
	{"one caller, new names", task{Callers: 1, New: true}},
	{"16 callers, the same names", task{Callers: several}},
	{"16 callers, new names", task{Callers: several, New: true}},
}

// nodeCPU follows the name of a load. For Conch, it includes the time of conch pipe.
const nodeCPU = ": µs of CPU time for a pair"

// nodeTable measures the packages for Node.js on loopback, and returns their table.
func (b *bench) nodeTable() (string, error) {
	var figures []string
	for _, figure := range []string{pairRate, nodeCPU} {
		for _, load := range nodeLoads {
			figures = append(figures, load.name+figure)
		}
	}
	return b.compare("free locks in Node.js", figures, []outsider{
		{"Conch", conchServed(), inNode("conch")},
		{"etcd3", etcd(), inNode("etcd")},
		{"redlock, one server", redisServers(), inNode("redis")},
		{"pg", postgres(), inNode("postgres")},
	})
}

// inNode measures each of nodeLoads at the service's first server. One process serves all rounds,
// because Node.js compiles the code as it runs.
func inNode(service string) func(*bench, *cluster) error {
	return func(b *bench, c *cluster) error {
		if len(c.workers) == 0 {
			if err := b.startNode(c, service); err != nil {
				return err
			}
		}
		w := c.workers[0]
		cpuTime, err := servers{w.process}.cpuClock()
		if err != nil {
			return err
		}

		for _, load := range nodeLoads {
			t := load.task
			t.Lock, t.Length = fmt.Sprint("node-", time.Now().UnixNano(), "-"), b.length
			began, before := time.Now(), cpuTime()
			o, err := w.do(t)
			if err != nil {
				return fmt.Errorf("%s: %w", load.name, err)
			}
			lasted, cpu := time.Since(began), cpuTime()-before

			c.add(load.name+pairRate, float64(o.Pairs)/lasted.Seconds())
			if cpu > 0 {
				c.add(load.name+nodeCPU, 1e6*cpu.Seconds()/float64(o.Pairs))
			}
		}
		return nil
	}
}

// startNode starts node/locks.ts as the cluster's only process of clients, and warms it up. After
// that, conch pipe runs, so that a CPU clock can find it.
func (b *bench) startNode(c *cluster, service string) error {
	if err := installNode(); err != nil {
		return err
	}
	p, err := start("node", "env", "CONCH_BINARY="+filepath.Join(c.dir, "conch"), "node", "locks.ts", service, c.at[0])
	if err != nil {
		return err
	}
	c.workers = workers{newWorker(p)}

	_, err = c.workers[0].do(task{Lock: "warm", Callers: several, New: true, Length: 3 * b.length})
	return err
}

// installNode compiles Conch's package, and installs those of the other services.
var installNode = sync.OnceValue(func() error {
	if _, err := exec.LookPath("npm"); err != nil {
		return fmt.Errorf("%w: %w", errMissing, err)
	}

	const ours = "../../clients/node"
	for _, args := range [][]string{
		{"--prefix", ours, "ci", "--prefer-offline", "--ignore-scripts"},
		{"--prefix", ours, "run", "build"},
		{"--prefix", "node", "ci", "--prefer-offline", "--ignore-scripts"},
	} {
		npm := exec.Command("npm", args...)
		out, err := npm.CombinedOutput()
		if err != nil {
			return fmt.Errorf("%s: %w\n%s", npm, err, out)
		}
	}
	return nil
})
