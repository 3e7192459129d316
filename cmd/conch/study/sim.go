package study

import (
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/sim"
	"github.com/conchlock/conch/internal/text/words"
)

// simOptions are the flags of conch sim.
type simOptions struct {
	seed      uint64
	runs      int
	algorithm string
	peers     int
	voters    int
	open      bool
	ttl       time.Duration
	duration  time.Duration
	delay     string
	faults    string
	json      bool
	notes     bool
	shares    bool
	changes   bool
}

const (
	simLeases      = 50  // the length of a run, if none is named
	simStoryLines  = 300 // of a failing run are printed; the rest can be had as JSON
	simPeersMax    = 31
	simDelayBySeed = "by seed"
)

// Sim returns conch sim.
func Sim() *cobra.Command {
	var o simOptions
	cmd := &cobra.Command{
		Use:   "sim",
		Short: "Simulate a cluster with faults, determined by a seed",
		Long: "Simulate a cluster in virtual time, with slow, stalled, broken and lossy links, peers that\n" +
			"join late, crash, pause or lose their disk, and clocks that run at different rates. Each\n" +
			"seed turns on some of these faults. Two peers must never be inside at the same time, or\n" +
			"with --shares no more than there is room for. Then the faults are repaired, and every\n" +
			"waiter must get in within a stated time. With relay a partition may remain at first, and\n" +
			"every waiter that is connected to a majority of the voters must get in while it lasts.\n\n" +
			"The same flags always give the same output; real times are only printed to stderr. The\n" +
			"simulation stops at the first run that fails, shortens it as far as it can, and prints\n" +
			"it as a scenario. The exit code is 0 if every run was sound, and 1 if one was not.",
		Args: exit.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error { return runSim(cmd, &o) },
	}
	f := cmd.Flags()
	f.Uint64Var(&o.seed, "seed", 0, "seed of the first run; each further run uses the next number (default: a random seed, which is printed)")
	f.IntVar(&o.runs, "runs", 1, "number of runs")
	f.StringVar(&o.algorithm, "algorithm", roster.Default, roster.Choices())
	f.IntVar(&o.peers, "peers", 5, "number of peers")
	f.IntVar(&o.voters, "voters", 0, "how many of the peers vote (default all)")
	f.BoolVar(&o.open, "open", false, "with --voters: the other peers come and go, and are sometimes considered gone while they are there")
	f.BoolVar(&o.notes, "notes", false, "holders leave notes with the lock, and none may see an older note than the last successful write")
	f.BoolVar(&o.shares, "shares", false, "callers take the whole lock or some of its two or three parts, several of them at one peer")
	f.BoolVar(&o.changes, "changes", false, "voters, members and the ttl change during the run, as quickly as they may")
	f.DurationVar(&o.ttl, "ttl", 5*time.Second, "how long a lease lasts; faults last about as long")
	f.DurationVar(&o.duration, "duration", 0, fmt.Sprintf("virtual time during which there are faults (default %d times the ttl)", simLeases))
	f.StringVar(&o.delay, "delay", simDelayBySeed, "how long a message takes, such as 10ms or 5ms..20ms")
	f.StringVar(&o.faults, "faults", "all", "all, none, or a list of: "+strings.Join(sim.FaultNames(), ","))
	f.BoolVar(&o.json, "json", false, "print the figures as JSON")
	return cmd
}

// timed turns the flags into the first run.
func (o *simOptions) timed() (sim.Timed, error) {
	var none sim.Timed
	create, err := roster.New(o.algorithm)
	if err != nil {
		return none, exit.Usage("--algorithm: %w", err)
	}
	if o.peers < 1 || o.peers > simPeersMax {
		return none, exit.Usage("--peers %d: use 1 to %d", o.peers, simPeersMax)
	}
	if o.runs < 1 {
		return none, exit.Usage("--runs %d: use 1 or more", o.runs)
	}
	faults, err := sim.ParseFaults(o.faults)
	if err != nil {
		return none, exit.Usage("--faults: %w", err)
	}
	leases := roster.Leases(o.algorithm)
	switch {
	case o.open && o.voters == 0:
		return none, exit.Usage("--open needs --voters, the number of peers that vote")
	case o.notes && !leases:
		return none, exit.Usage("--notes: with %s locks have no notes", o.algorithm)
	case o.shares && !leases:
		return none, exit.Usage("--shares: with %s locks cannot be shared", o.algorithm)
	case o.changes && !leases:
		return none, exit.Usage("--changes: %s has neither voters nor a ttl", o.algorithm)
	case o.open && !leases:
		return none, exit.Usage("--open: %s needs every peer, so peers cannot come and go", o.algorithm)
	}
	switch named := o.faults != "all" && !leases; {
	case named && faults&sim.Wipes != 0:
		return none, exit.Usage("--faults: %s does not survive a wipe; it needs Lamport clocks that never go back", o.algorithm)
	case named && faults&sim.Stops != 0:
		return none, exit.Usage("--faults: %s keeps no state when it stops in an orderly way: use crash instead", o.algorithm)
	}
	var delay sim.Span
	if o.delay != simDelayBySeed {
		if delay, err = sim.ParseSpan(o.delay); err != nil {
			return none, exit.Usage("--delay: %w", err)
		}
	}
	if o.seed == 0 {
		o.seed = rand.Uint64N(1<<32) + 1
	}
	if o.duration == 0 {
		o.duration = simLeases * o.ttl
	}
	t := sim.Timed{
		Algorithm: o.algorithm, New: create, Seed: o.seed, Peers: o.peers, Voters: o.voters, Open: o.open, Leases: leases,
		TTL: algo.Duration(o.ttl), Length: algo.Duration(o.duration), Faults: faults, Delay: delay, Memos: o.notes, Shares: o.shares,
		Invariant: roster.Invariant(o.algorithm), Managed: o.changes,
	}
	if err := t.Validate(); err != nil {
		return none, exit.Usage("%w", err)
	}
	return t, nil
}

// warnIgnored warns about flags that change nothing in the run.
func (o *simOptions) warnIgnored(cmd *cobra.Command, t *sim.Timed) {
	switch {
	case !t.Leases:
		exit.Ignored(cmd, "with "+o.algorithm+", which needs every peer", "voters")
	case o.voters < 0:
		exit.Ignored(cmd, "if it is negative: all peers vote", "voters")
	case o.voters == o.peers:
		exit.Ignored(cmd, "if all peers vote", "open")
	}
	if o.faults != "all" && t.Faults&sim.Leaves != 0 && (!o.open || o.voters == o.peers) {
		exit.Warn(cmd, "--faults leave has no effect without --open and a peer that does not vote")
	}
}

func runSim(cmd *cobra.Command, o *simOptions) error {
	t, err := o.timed()
	if err != nil {
		return err
	}
	o.warnIgnored(cmd, &t)
	out := cmd.OutOrStdout()
	if o.json {
		out = io.Discard
	}
	fmt.Fprintf(out, "seed %d, %s of %v: %s, %s, ttl %v, faults %s\n",
		o.seed, words.Count(o.runs, "run"), o.duration, o.algorithm, words.Count(o.peers, "peer"), o.ttl, t.Faults)
	if o.runs == 1 {
		fmt.Fprint(out, t.Plan())
	}
	result := simResult{Seed: o.seed, Algorithm: o.algorithm, Peers: o.peers, Voters: o.voters, Open: o.open, TTL: o.ttl.String(),
		Duration: o.duration.String(), Faults: t.Faults.String(), Delay: o.delay, Runs: o.runs, Shares: o.shares}
	var total sim.Stats
	began := time.Now()
	for range o.runs {
		if err := cmd.Context().Err(); err != nil {
			return fmt.Errorf("interrupted after %s", words.Count(total.Runs, "run"))
		}
		stats, failure := t.Run()
		total.Add(stats)
		if failure != nil {
			result.Failure = &simFailure{Seed: t.Seed, Plan: t.Plan(), Reason: failure.Reason.Error(), Scenario: failure.Scenario()}
			break
		}
		t.Seed++
	}
	took := time.Since(began)
	fmt.Fprintf(cmd.ErrOrStderr(), "took %.1fs; %.0f entries, %.0f steps a minute\n",
		took.Seconds(), float64(total.Entries)/took.Minutes(), float64(total.Steps)/took.Minutes())
	result.set(total)
	if o.json {
		err = printJSON(cmd.OutOrStdout(), result)
	} else {
		err = result.writeText(out)
	}
	if err == nil && result.Failure != nil {
		err = exit.With(exit.False, nil)
	}
	return err
}
