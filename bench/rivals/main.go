// Command rivals measures Conch and other lock services with the same scenarios on this
// machine, and writes the table in docs/performance.md:
//
//	cd bench/rivals && go run .
//
// Servers and clients are processes of their own, on loopback. A service that is not installed
// (redis-server, Debian's zookeeper) is left out.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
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
			return floorMain()
		case "etcd":
			return etcdMain(args)
		case "olric":
			return olricMain(args[1:])
		case "worker":
			return workerMain(args[1:])
		}
	}
	f := flag.NewFlagSet("rivals", flag.ContinueOnError)
	only := f.String("only", "", "measure these services alone, with commas between them, and print the table")
	rounds := f.Int("rounds", 5, "how often each scenario runs")
	length := f.Duration("length", 2*time.Second, "how long a scenario runs")
	page := f.String("page", "../../docs/performance.md", "the page that has the table")
	if err := f.Parse(args); err != nil {
		return err
	}
	if f.NArg() > 0 || *rounds < 1 || *length < 100*time.Millisecond {
		return fmt.Errorf("use flags only, with at least one round of 100ms")
	}
	b := &bench{rounds: *rounds, length: *length}
	for _, s := range systems() {
		if *only != "" && !slices.Contains(strings.Split(*only, ","), s.name) {
			continue
		}
		err := b.measure(s)
		switch {
		case errors.Is(err, errMissing):
			fmt.Fprintf(os.Stderr, "%s is left out: %v\n", s.name, err)
		case err != nil:
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	if len(b.results) == 0 {
		return fmt.Errorf("-only %s: no service of that name was measured", *only)
	}
	if *only != "" {
		fmt.Print(b.table())
		return nil
	}
	return rewrite(*page, b.table())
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
