package main

import (
	"errors"
	"fmt"
	"os"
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
	repeated []scenario // These run in every round.
	last     []scenario // These run once, because they leave a cluster changed.

	floor    []float64 // A round trip took so many nanoseconds in each turn.
	clusters []*cluster
}

// scenario measures one or more figures of a cluster.
type scenario func(b *bench, c *cluster, round int) error

func distances() []*distance {
	apart := []scenario{(*bench).first, (*bench).rested, (*bench).try}
	return []*distance{
		{
			repeated: []scenario{(*bench).first, (*bench).again, (*bench).brief, (*bench).rested, (*bench).contended, (*bench).spread},
			last:     []scenario{(*bench).crash, large(crowdRate, (*bench).crowd)},
		},
		{trip: time.Millisecond, repeated: apart, last: []scenario{large(upkeepHeld, (*bench).upkeep)}},
		{trip: 40 * time.Millisecond, repeated: apart, last: []scenario{large(readerWait, (*bench).readers)}},
	}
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
func (b *bench) turns(d *distance, f *distantFloor, scenarios []scenario, round int) error {
	for _, c := range d.clusters {
		fmt.Fprintf(os.Stderr, "%v apart, turn %d of %d: %s\n", d.trip, round+1, b.rounds+1, c.name)
		trip, err := f.roundTrip()
		if err != nil {
			return err
		}
		d.floor = append(d.floor, float64(trip))
		for _, s := range scenarios {
			if err := s(b, c, round); err != nil {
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
