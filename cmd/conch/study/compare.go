package study

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/compare"
	"github.com/conchlock/conch/internal/text/words"
)

// compareOptions are the flags of conch compare.
type compareOptions struct {
	algorithms []string
	peers      []string
	load       string
	seed       uint64
	entries    int
	real       bool
	json       bool
	csv        bool
	markdown   bool
	deaths     bool
	chart      string
}

const (
	compareEntries        = 200
	compareEntriesMax     = 100_000
	comparePeers          = "3,5,9"
	comparePeersReal      = "3"
	compareEntriesMaxReal = 10_000
)

// Compare returns conch compare.
func Compare() *cobra.Command {
	var o compareOptions
	cmd := &cobra.Command{
		Use:   "compare",
		Short: "Compare the algorithms: messages, bytes, delays, fairness, crashes",
		Long: "Run every algorithm under the same load, and report what an entry costs: messages, next\n" +
			"to the formula from the literature; bytes; the delay from an exit to the next entry;\n" +
			"waiting times; and fairness. Also report what happens to the other peers when one dies.\n\n" +
			"By default, the runs take place in a simulator with virtual time, and the same flags\n" +
			"always give the same output. With --real, they use processes on this machine, and times\n" +
			"are in microseconds. The seed then determines only roughly when each peer wants the\n" +
			"lock, and no peer dies. Every run is measured, and checked as by conch check.",
		Example: "  conch compare\n" +
			"  conch compare --algorithms maekawa,ricart-agrawala --peers 3..31 --load heavy --chart messages.svg\n" +
			"  conch compare --real --peers 3,5",
		Args: exit.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error { return runCompare(cmd, &o) },
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.algorithms, "algorithms", roster.Names(), "algorithms to compare")
	f.StringSliceVar(&o.peers, "peers", nil, fmt.Sprintf("numbers of peers to compare, such as 3,5 or 3..31 (default %s; with --real %s)", comparePeers, comparePeersReal))
	f.StringVar(&o.load, "load", "", "light (one peer at a time), medium, heavy (all peers, all the time), or all (default all; with --real heavy)")
	f.Uint64Var(&o.seed, "seed", 1, "determines who wants the lock, and when")
	f.IntVar(&o.entries, "entries", compareEntries, "number of entries in each run")
	f.BoolVar(&o.real, "real", false, "compare real processes, which takes about a second for each run")
	f.BoolVar(&o.json, "json", false, "print the figures as JSON")
	f.BoolVar(&o.csv, "csv", false, "print the figures of the runs as CSV")
	f.BoolVar(&o.markdown, "markdown", false, "print tables for a chapter about the first algorithm or, with a single number of peers, one table of all algorithms")
	f.StringVar(&o.chart, "chart", "", "write a chart of messages against peers to this file, as SVG")
	f.BoolVar(&o.deaths, "deaths", false, "only report what happens to the other peers when one dies")
	cmd.MarkFlagsMutuallyExclusive("json", "csv", "markdown")
	for _, other := range []string{"real", "csv", "chart", "peers", "load", "entries"} {
		cmd.MarkFlagsMutuallyExclusive("deaths", other)
	}
	cmd.MarkFlagsMutuallyExclusive("real", "markdown")
	cmd.RegisterFlagCompletionFunc("load", cobra.FixedCompletions([]string{"light", "medium", "heavy", "all"}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// plan turns the flags into what is compared.
func (o *compareOptions) plan() (*compare.Plan, error) {
	p := &compare.Plan{Entries: o.entries, Seed: o.seed}
	for _, name := range o.algorithms {
		create, err := roster.New(name)
		if err != nil {
			return nil, exit.Usage("--algorithms: %w", err)
		}
		if slices.ContainsFunc(p.Algorithms, func(a compare.Algorithm) bool { return a.Name == name }) {
			return nil, exit.Usage("--algorithms: %s is named twice", name)
		}
		cost, _ := roster.CostOf(name)
		p.Algorithms = append(p.Algorithms, compare.Algorithm{Name: name, New: create, Leases: roster.Leases(name),
			Light: compare.Formula(cost.Light), Heavy: compare.Formula(cost.Heavy)})
	}
	if len(p.Algorithms) == 0 {
		return nil, exit.Usage("--algorithms: name one or more of %s", strings.Join(roster.Names(), ", "))
	}
	numbers, load, most := comparePeers, "all", compareEntriesMax
	if o.real {
		numbers, load, most = comparePeersReal, string(compare.Heavy), compareEntriesMaxReal
	}
	if o.entries < 1 || o.entries > most {
		return nil, exit.Usage("--entries %d: use 1 to %d", o.entries, most)
	}
	if len(o.peers) == 0 {
		o.peers = strings.Split(numbers, ",")
	}
	var err error
	if p.Peers, err = parsePeers(o.peers); err != nil {
		return nil, err
	}
	load = cmp.Or(o.load, load)
	if p.Loads = compare.Loads(); load != "all" {
		if !slices.Contains(p.Loads, compare.Load(load)) {
			return nil, exit.Usage("--load %q: use light, medium, heavy or all", load)
		}
		p.Loads = []compare.Load{compare.Load(load)}
	}
	return p, nil
}

// parsePeers reads numbers and ranges of peers; the result is sorted.
func parsePeers(words []string) ([]int, error) {
	var peers []int
	for _, word := range words {
		first, last, ranged := strings.Cut(word, "..")
		if !ranged {
			last = first
		}
		least, err := strconv.Atoi(first)
		most, err2 := strconv.Atoi(last)
		if err != nil || err2 != nil || least < 1 || most < least || most > compare.PeersMax {
			return nil, exit.Usage("--peers %q: use numbers from 1 to %d, such as 3,5 or 3..31", word, compare.PeersMax)
		}
		for n := least; n <= most; n++ {
			peers = append(peers, n)
		}
	}
	slices.Sort(peers)
	return slices.Compact(peers), nil
}

func runCompare(cmd *cobra.Command, o *compareOptions) error {
	p, err := o.plan()
	if err != nil {
		return err
	}
	var chart *output
	if cmd.Flags().Changed("chart") {
		if chart, err = createOutput("--chart", o.chart); err != nil {
			return err
		}
		defer chart.discard()
	}
	began := time.Now()
	r := &compare.Result{Unit: "T", Seed: o.seed, Entries: o.entries, Rows: []compare.Row{}}
	if o.real {
		r.Unit = "us"
		err = o.runReal(cmd, p, r)
	} else {
		err = o.simulate(cmd, p, r)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "took %.1fs\n", time.Since(began).Seconds())
	if err := o.print(cmd.OutOrStdout(), r); err != nil || chart == nil {
		return err
	}
	if err := r.Chart().SVG(chart); err != nil {
		return err
	}
	return chart.commit()
}

// simulate plays the plan in the simulator.
func (o *compareOptions) simulate(cmd *cobra.Command, p *compare.Plan, r *compare.Result) error {
	if o.deaths {
		p.Loads = nil
	}
	err := compare.Simulate(p, func(x compare.Row) error {
		r.Rows = append(r.Rows, x)
		if cmd.Context().Err() != nil {
			return fmt.Errorf("interrupted after %s", words.Count(len(r.Rows), "run"))
		}
		return nil
	})
	if err != nil || (o.csv || o.markdown) && !o.deaths {
		return err
	}
	for _, a := range p.Algorithms {
		deaths, err := compare.Deaths(p, a)
		if err != nil {
			return err
		}
		r.Deaths = append(r.Deaths, deaths...)
	}
	return nil
}

func (o *compareOptions) print(w io.Writer, r *compare.Result) error {
	switch {
	case o.json:
		return printJSON(w, r)
	case o.csv:
		return r.WriteCSV(w)
	case o.markdown:
		return r.WriteMarkdown(w)
	}
	kind := "simulated"
	if o.real {
		kind = "real processes on this machine"
	}
	if !o.deaths {
		fmt.Fprintf(w, "%s, seed %d, %s a run\n\n", kind, o.seed, words.Count(o.entries, "entry"))
	}
	return r.WriteText(w)
}
