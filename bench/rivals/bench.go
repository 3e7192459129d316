package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"
)

// bench measures services.
type bench struct {
	rounds  int
	length  time.Duration
	systems []system
}

// distance is what is measured with one round trip between the sites.
type distance struct {
	trip     time.Duration
	repeated []string // These scenarios run in every round.
	last     []string // These run once, because they leave a cluster changed.

	floor    []float64 // A round trip took so many nanoseconds in each turn.
	clusters []*cluster
}

// scenario measures one or more figures of a cluster.
type scenario func(b *bench, c *cluster, round int) error

// scenarios has the names by which a distance and the flag -scenarios choose them.
var scenarios = map[string]scenario{
	"first":     (*bench).first,
	"again":     (*bench).again,
	"brief":     (*bench).brief,
	"rested":    (*bench).rested,
	"try":       (*bench).try,
	"contended": (*bench).contended,
	"spread":    (*bench).spread,
	"shared":    (*bench).shared,
	"crash":     (*bench).crash,
	"crowd":     large(crowdRate, (*bench).crowd),
	"upkeep":    large(upkeepHeld, (*bench).upkeep),
	"readers":   large(readerWait, (*bench).readers),
}

func scenarioNames() string { return strings.Join(slices.Sorted(maps.Keys(scenarios)), ", ") }

func distances() []*distance {
	apart := []string{"first", "rested", "try"}
	return []*distance{
		{
			repeated: []string{"first", "again", "brief", "rested", "contended", "spread", "shared"},
			last:     []string{"crash", "crowd"},
		},
		{trip: time.Millisecond, repeated: apart, last: []string{"upkeep"}},
		{trip: 40 * time.Millisecond, repeated: apart, last: []string{"readers"}},
	}
}

// choose returns the distances with a round trip, or all if trip is negative. If there are names,
// it keeps only those scenarios.
func choose(trip time.Duration, names []string) ([]*distance, error) {
	for _, name := range names {
		if scenarios[name] == nil {
			return nil, fmt.Errorf("-scenarios: no scenario is called %q: use %s", name, scenarioNames())
		}
	}
	all := slices.DeleteFunc(distances(), func(d *distance) bool { return trip >= 0 && d.trip != trip })
	if len(all) == 0 {
		return nil, fmt.Errorf("-apart %v: use 0, 1ms or 40ms", trip)
	}

	unwanted := func(name string) bool { return len(names) > 0 && !slices.Contains(names, name) }
	for _, d := range all {
		d.repeated = slices.DeleteFunc(slices.Clone(d.repeated), unwanted)
		d.last = slices.DeleteFunc(d.last, unwanted)
	}
	all = slices.DeleteFunc(all, func(d *distance) bool { return len(d.repeated)+len(d.last) == 0 })
	if len(all) == 0 {
		return nil, fmt.Errorf("none of these scenarios runs %v apart: leave out -apart", trip)
	}
	return all, nil
}

// measure starts all services and runs them in turns, so that a slow minute of the machine
// is slow for all of them.
func (b *bench) measure(d *distance) error {
	for _, s := range b.systems {
		if s.oneSite && d.trip > 0 {
			continue
		}
		c, err := s.start(d.trip)
		defer c.stop()
		if errors.Is(err, errMissing) {
			fmt.Fprintf(os.Stderr, "%s is left out: %v\n", s.name, err)
			continue
		}
		if err == nil {
			err = b.warm(c)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		d.clusters = append(d.clusters, c)
	}
	f, err := startFloor(d.trip)
	if err != nil {
		return err
	}
	defer f.stop()
	for round := range b.rounds {
		if err := b.turns(d, f, d.repeated, round); err != nil {
			return err
		}
	}
	return b.turns(d, f, d.last, b.rounds)
}

// turns gives each service one turn, and measures the floor before each.
func (b *bench) turns(d *distance, f *distantFloor, names []string, round int) error {
	for _, c := range d.clusters {
		fmt.Fprintf(os.Stderr, "%v apart, turn %d of %d: %s\n", d.trip, round+1, b.rounds+1, c.name)
		trip, err := f.roundTrip()
		if err != nil {
			return err
		}
		d.floor = append(d.floor, float64(trip))
		for _, name := range names {
			if err := scenarios[name](b, c, round); err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
		}
	}
	return nil
}

// warm uses a service before it is measured.
func (b *bench) warm(c *cluster) error {
	for end := time.Now().Add(max(c.warm, b.length)); time.Now().Before(end); {
		if _, err := b.many(c, task{Lock: "warm", Locks: locks}, several); err != nil {
			return err
		}
	}
	return nil
}
