package main

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestEveryScenarioRuns(t *testing.T) {
	used := map[string]bool{}
	for _, d := range distances() {
		for _, name := range append(d.repeated, d.last...) {
			used[name] = true
			if scenarios[name] == nil {
				t.Errorf("no scenario is called %s", name)
			}
		}
	}
	if len(used) != len(scenarios) {
		t.Errorf("the distances use %v, of %s", used, scenarioNames())
	}
}

func TestChoose(t *testing.T) {
	for _, c := range []struct {
		trip        time.Duration
		names, want string
	}{
		{time.Millisecond, "", "1ms [first rested try] [upkeep];"},
		{-1, "shared crowd", "0s [shared] [crowd];"},
		{-1, "try", "1ms [try] [];40ms [try] [];"},
		{0, "try", "none of these scenarios runs 0s apart: leave out -apart"},
		{time.Second, "", "-apart 1s: use 0, 1ms or 40ms"},
		{0, "share", `-scenarios: no scenario is called "share": use ` + scenarioNames()},
	} {
		all, err := choose(c.trip, strings.Fields(c.names))
		got := ""
		if err != nil {
			got = err.Error()
		}
		for _, d := range all {
			got += fmt.Sprintf("%v %v %v;", d.trip, d.repeated, d.last)
		}
		if got != c.want {
			t.Errorf("%v apart, %q: got %q, want %q", c.trip, c.names, got, c.want)
		}
	}
}
