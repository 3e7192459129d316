package main

import (
	"slices"
	"time"
)

const crowdSize = 1000

// reading is the CPU time that a service's servers have used up to a moment.
type reading struct {
	at  time.Time
	cpu time.Duration
}

// crowd has very many clients wait for one lock. Each asks again as soon as it has had its turn. The
// rounds follow each other without a break, and leave out the times in which the queue fills and empties.
func (b *bench) crowd(c *cluster, _ int) error {
	defer func() { c.workers.stop() }() // So many idle clients would slow down the next service.
	if err := c.connect((crowdSize+processes-1)/processes, 0); err != nil {
		return err
	}
	for _, do := range []string{"lock", "unlock"} { // New embedded peers do not vote at once.
		if _, err := c.workers[0].do(one(do, "crowd")); err != nil {
			return err
		}
	}
	cpuTime, err := c.servers.cpuClock()
	if err != nil {
		return err
	}

	fill, round := 6*b.length, 3*b.length
	length := fill + time.Duration(b.rounds)*round + b.length
	if err := c.beginLoops(task{Lock: "crowd"}, crowdSize, length); err != nil {
		return err
	}
	time.Sleep(fill)
	readings := []reading{{time.Now(), cpuTime()}}
	for range b.rounds {
		time.Sleep(round)
		readings = append(readings, reading{time.Now(), cpuTime()})
	}

	loops, err := c.endLoops()
	if err != nil {
		return err
	}
	return c.addCrowd(loops, readings)
}

// addCrowd adds the figures of one round for each two successive readings.
func (c *cluster) addCrowd(loops []loop, readings []reading) error {
	if _, err := judge(loops); err != nil {
		return err
	}

	for i, to := range readings[1:] {
		from := readings[i]
		shared, _ := judge(between(loops, from.at, to.at)) // The whole run has no overlap.
		handOvers, cpu := float64(shared.handOvers), to.cpu-from.cpu

		c.add(crowdRate, handOvers/to.at.Sub(from.at).Seconds())
		if handOvers > 0 && cpu > 0 {
			c.add(crowdCPU, float64(cpu)/float64(time.Millisecond)/handOvers)
		}
	}
	return nil
}

// between returns the loops with only the stays that began between two times.
func between(loops []loop, from, to time.Time) []loop {
	outside := func(s stay) bool { return s.From < from.UnixNano() || s.From >= to.UnixNano() }
	loops = slices.Clone(loops)
	for i := range loops {
		loops[i].Stays = slices.DeleteFunc(slices.Clone(loops[i].Stays), outside)
	}
	return loops
}
