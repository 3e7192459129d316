package play

import (
	"encoding/json"
	"flag"
	"math/rand/v2"
	"os"
	"regexp"
	"testing"
)

const (
	findSeeds = 3000
	findSteps = 70
	findBest  = 25 // failures, of which the shortest is kept
)

// TestFind looks for the shortest run in which a rule is broken. In this code there is none:
// algo/algotest runs it over code with a mistake, and records the run for the page.
//
// Its arguments are ALGORITHM/PEERS, a regular expression for the verdict, whether peers may be
// killed, and the file to write. If the first one is a whole run, that is recorded without a search.
func TestFind(t *testing.T) {
	if flag.NArg() != 4 {
		t.Skip("TestRecordings of algo/algotest runs it")
	}
	find, want, faults, out := flag.Arg(0), flag.Arg(1), flag.Arg(2) == "true", flag.Arg(3)
	wanted := regexp.MustCompile(want)
	setup, best, err := Parse(find)
	if err != nil {
		setup, best = shortest(t, find, wanted, faults)
	}
	if _, verdict := replay(t, setup, best); !wanted.MatchString(verdict.Text) {
		t.Fatalf("%s ends with %q, not with %s", Word(setup, best), verdict.Text, want)
	}
	checkSentences(t, setup, inTurn(best))

	var p Player
	run, err := p.Play(Word(setup, best), 0)
	if err != nil || run.Wrong != "" {
		t.Fatal(err, run.Wrong)
	}
	for i := range run.Frames { // nobody can go on from here
		f := &run.Frames[i]
		f.Can, f.Next, f.Network, f.Advice = "", "", "", ""
	}
	text, err := json.Marshal(run)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(out, append(text, '\n'), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Logf("%s\n%s", run.Word, run.Frames[len(run.Frames)-1].Verdict.Text)
}

// shortest searches the runs of ALGORITHM/PEERS for a short one with the wanted verdict.
func shortest(t *testing.T, find string, wanted *regexp.Regexp, faults bool) (Setup, []Step) {
	var (
		best  []Step
		setup Setup
		found int
		seen  = make(map[string]bool)
	)
	for seed := uint64(1); seed <= findSeeds && found < findBest; seed++ {
		s, _, err := Parse(find + "/1/")
		if err != nil {
			t.Fatal(err)
		}
		s.Seed = seed
		steps, verdict := byChance(t, s, faults)
		if verdict.OK || !wanted.MatchString(verdict.Text) {
			seen[verdict.Text] = true
			continue
		}
		found++
		if steps = shorten(t, s, steps, wanted); best == nil || len(steps) < len(best) {
			best, setup = steps, s
		}
	}
	if best == nil {
		for text := range seen {
			t.Log(text)
		}
		t.Fatalf("in %d runs, no verdict says %s", findSeeds, wanted)
	}
	return setup, best
}

// byChance plays a run until a rule is broken.
func byChance(t *testing.T, s Setup, faults bool) ([]Step, Verdict) {
	w, err := newWorld(s)
	if err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(s.Seed, 1))
	var steps []Step
	for at := range findSteps {
		step, ok := w.next(at, true)
		if asks := w.able(func(o Op) bool { return o == Request }); len(asks) > 0 && rng.IntN(4) == 0 {
			step, ok = asks[rng.IntN(len(asks))], true // more of them than people could follow
		}
		if faults && rng.IntN(10) == 0 {
			some := w.able(func(o Op) bool { return o == Kill || o == Start })
			step, ok = some[rng.IntN(len(some))], true
		}
		if !ok {
			break
		}
		steps = append(steps, step)
		w.do(step, at+1)
		if v := w.verdict(); !v.OK {
			return steps, v
		}
	}
	return steps, Verdict{OK: true}
}

// shorten leaves out steps as long as the verdict stays what is wanted.
func shorten(t *testing.T, s Setup, steps []Step, wanted *regexp.Regexp) []Step {
	for again := true; again; {
		again = false
		for i := len(steps) - 1; i >= 0; i-- {
			if i >= len(steps) {
				continue
			}
			without := append(append([]Step{}, steps[:i]...), steps[i+1:]...)
			if left, v := replay(t, s, without); !v.OK && wanted.MatchString(v.Text) && len(left) < len(steps) {
				steps, again = left, true
			}
		}
	}
	return steps
}

// replay plays those of the steps that are possible, until a rule is broken.
func replay(t *testing.T, s Setup, steps []Step) (played []Step, v Verdict) {
	w, err := newWorld(s)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range steps {
		if !w.possible(step) {
			continue
		}
		played = append(played, step)
		w.do(step, len(played))
		if v = w.verdict(); !v.OK {
			return played, v
		}
	}
	return played, Verdict{OK: true}
}
