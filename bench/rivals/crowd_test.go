package main

import (
	"slices"
	"testing"
	"time"
)

// Only the handoffs between two readings count, but an overlap at any time spoils the run.
func TestCrowdFigures(t *testing.T) {
	at := func(seconds ...int64) (stays []stay) {
		for _, s := range seconds {
			stays = append(stays, stay{s * 1e9, s*1e9 + 1})
		}
		return stays
	}
	loops := []loop{{Client: 1, Stays: at(1, 10, 12, 30)}, {Client: 2, Stays: at(2, 11, 31)}}
	readings := []reading{{time.Unix(10, 0), time.Second}, {time.Unix(14, 0), 2 * time.Second}, {time.Unix(18, 0), 3 * time.Second}}

	c := &cluster{figures: map[string][]float64{}}
	err := c.addCrowd(loops, readings)
	if err != nil || !slices.Equal(c.figures[crowdRate], []float64{0.5, 0}) || !slices.Equal(c.figures[crowdCPU], []float64{500}) {
		t.Errorf("got %v, %v", c.figures, err)
	}

	loops = append(loops, loop{Client: 3, Stays: at(1)})
	overlapping := large(crowdRate, func(*bench, *cluster, int) error { return c.addCrowd(loops, readings) })
	if err := overlapping(nil, c, 0); err == nil {
		t.Error("two holders before the first reading are not noticed")
	}
}
