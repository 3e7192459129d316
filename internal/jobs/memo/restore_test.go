package memo

import (
	"fmt"
	"testing"
	"time"
)

// done returns a memo with the runs of some keys, and of as many hours.
func done(t *testing.T, from, to int) *Memo {
	m := new(Memo)
	for i := from; i < to; i++ {
		for _, key := range keysOf(i) {
			if err := m.Add(Run{Key: key, At: hour(i)}); err != nil {
				t.Fatal(err)
			}
		}
	}
	return m
}

func hour(i int) time.Time { return time.Date(2026, 1, 1, i, 0, 0, 0, time.UTC) }

func keysOf(i int) []string {
	return []string{fmt.Sprint("key ", i), hour(i).Format(time.RFC3339) + "/1h"}
}

// What is done in either memo is done after a restore, however many of the runs are still listed.
func TestRestoreLosesNoRun(t *testing.T) {
	for _, c := range [][4]int{{0, 3, 3, 3}, {0, 3, 3, 5}, {0, 40, 40, 80}, {0, 200, 200, 201}, {0, 200, 200, 400}, {0, 200, 0, 300}} {
		saved, m := done(t, c[0], c[1]), done(t, c[2], c[3])
		m.Restore(saved)
		for i := range c[3] + 1 {
			for _, key := range keysOf(i) {
				if got := m.Check(Run{Key: key}).Done != ""; got != (i < c[3]) {
					t.Fatalf("%v: %s is done: %t", c, key, got)
				}
			}
		}
		if changed, _ := m.Restore(saved); changed || len(m.Runs()) > MaxRuns {
			t.Errorf("%v: a second restore changes it: %t; %d runs", c, changed, len(m.Runs()))
		}
	}
}

func TestRestoreKeepsAJobFailing(t *testing.T) {
	m := new(Memo)
	if _, err := m.BeginStart(Start{Run: Run{Key: "new", At: hour(9)}}, 7); err != nil {
		t.Fatal(err)
	}
	if err := m.Fail(7, hour(10), 3, "no"); err != nil {
		t.Fatal(err)
	}
	m.Restore(done(t, 0, 3))
	if j := m.Job("x", 0, hour(10)); !j.Failing || j.Success == nil {
		t.Errorf("got %+v", j)
	}
}
