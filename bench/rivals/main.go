// Command rivals measures Conch and other lock services with the same scenarios on this
// machine, and writes the table in docs/internals/benchmarks.md:
//
//	cd bench/rivals && go run .
//
// Servers and clients are processes of their own, on loopback, where proxies add round trips of
// 1 ms and 40 ms. A service or a client that is not installed is left out: PostgreSQL, redis-server,
// Debian's zookeeper, etcdctl, Node.js with npm, and a python3 with psycopg and redis-py. If a large
// benchmark fails, as it can on a slow machine, its rows say so.
package main

import (
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/conchlock/conch/bench/internal/floor"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "rivals:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) > 0 {
		switch args[0] {
		case "floor":
			return floor.Serve(os.Stdin, os.Stdout)
		case "etcd":
			return etcdMain(args)
		case "olric":
			return olricMain(args[1:])
		case "worker":
			return workerMain(args[1:])
		}
	}
	f := flag.NewFlagSet("rivals", flag.ContinueOnError)
	only := f.String("only", "", "measure these services alone, with commas between them, and leave the page as it is")
	apart := f.Duration("apart", -1, "measure with this round trip alone (0, 1ms or 40ms), and leave the page as it is")
	chosen := f.String("scenarios", "", "run these scenarios alone, with commas between them, and leave the page as it is: "+scenarioNames())
	onlyLarge := f.Bool("large", false, "measure the large clusters alone, and leave the page as it is")
	onlyOutsiders := f.Bool("outsiders", false, "measure Python, Node.js and the commands alone, and leave the page as it is")
	onlyNode := f.Bool("node", false, "measure Node.js alone, and leave the page as it is")
	rounds := f.Int("rounds", 3, "how often each scenario runs")
	length := f.Duration("length", time.Second, "how long a scenario runs")
	page := f.String("page", "../../docs/internals/benchmarks.md", "the page that has the table")
	if err := f.Parse(args); err != nil {
		return err
	}
	if f.NArg() > 0 || *rounds < 1 || *length < 100*time.Millisecond {
		return fmt.Errorf("use flags only, with at least one round of 100ms")
	}
	if *onlyLarge {
		fmt.Print(scale(runScale))
		return nil
	}
	b := &bench{rounds: *rounds, length: *length, systems: systems()}
	if *onlyNode {
		table, err := b.nodeTable()
		fmt.Print(table)
		return err
	}
	if *onlyOutsiders {
		tables, err := b.outsiders()
		fmt.Print(tables)
		return err
	}
	if *only != "" {
		b.systems = nil
		for name := range strings.SplitSeq(*only, ",") {
			s, err := find(name)
			if err != nil {
				return fmt.Errorf("-only: %w", err)
			}
			b.systems = append(b.systems, s)
		}
	}
	var tables strings.Builder
	all, err := choose(*apart, strings.FieldsFunc(*chosen, func(r rune) bool { return r == ',' }))
	if err != nil {
		return err
	}
	for _, d := range all {
		if err := b.measure(d); err != nil {
			return err
		}
		fmt.Println(d.table())
		tables.WriteString(d.table() + "\n")
	}
	if *only != "" || *apart >= 0 || *chosen != "" {
		return nil
	}
	outsiders, err := b.outsiders()
	if err != nil {
		return err
	}
	return rewrite(*page, tables.String()+outsiders+"\n"+scale(runScale)+"\n"+b.notes(all[0].clusters))
}

// numbers parses arguments that are numbers.
func numbers(args []string) ([]int, error) {
	var list []int
	for _, a := range args {
		n, err := strconv.Atoi(a)
		if err != nil {
			return nil, err
		}
		list = append(list, n)
	}
	return list, nil
}
