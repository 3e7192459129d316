package play

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/internal/server/page"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// play plays a word that is known to be good.
func play(t *testing.T, word string) Run {
	t.Helper()
	var p Player
	r, err := p.Play(word, 0)
	if err != nil || r.Wrong != "" {
		t.Fatalf("%s: %v %s", word, err, r.Wrong)
	}
	applyChanges(r.Frames)
	return r
}

// Whatever is done to the peers, no algorithm breaks a rule, and playing the same run again,
// at once or step by step, gives the same frames.
func TestAnyRunIsSound(t *testing.T) {
	for _, algorithm := range append(roster.Names(), roster.Variants()...) {
		t.Run(algorithm, func(t *testing.T) {
			t.Parallel()
			for seed := range longtest.Pick[uint64](2, 10, 10) {
				var (
					p      Player
					rng    = rand.New(rand.NewPCG(seed, 0))
					word   = fmt.Sprintf("%s/%d/%d/", algorithm, 2+rng.IntN(5), seed)
					frames []Frame
				)
				for at := range 150 {
					r, err := p.Play(word, at)
					if err != nil || r.Wrong != "" || len(r.Frames) != 1 {
						t.Fatalf("%s: %v %s", word, err, r.Wrong)
					}
					f := r.Frames[0]
					if !f.Verdict.OK {
						t.Fatalf("%s: %s", word, f.Verdict.Text)
					}
					frames = append(frames, f)
					next := f.Next
					if can := strings.Fields(f.Can); next == "" || rng.IntN(4) == 0 {
						next = can[rng.IntN(len(can))]
					}
					word = r.Word + next
				}
				whole := play(t, strings.TrimSuffix(word, lastStep(word)))
				if got, want := text(t, whole.Frames), text(t, frames); got != want {
					t.Fatalf("%s: at once it gives other frames than step by step", word)
				}
			}
		})
	}
}

func lastStep(word string) string {
	_, steps, _ := Parse(word)
	return steps[len(steps)-1].String()
}

func text(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestPhases(t *testing.T) {
	r := play(t, "ricart-agrawala/3/1/rarbdabdacdbadcadbc")
	phases := func(f Frame) (all []string) {
		for _, p := range f.Peers {
			all = append(all, p.Phase)
		}
		return all
	}
	f := r.Frames[2]
	if got := phases(f); !slices.Equal(got, []string{"waiting", "waiting", "idle"}) {
		t.Errorf("after both have asked: %v", got)
	}
	if len(f.Messages) != 4 || f.Messages[0].Kind != "request" || f.Messages[0].Why != "it wants the section and asks everybody" || f.Messages[0].Sent != 1 {
		t.Errorf("messages: %+v", f.Messages)
	}
	f = r.Frames[5]
	if i := slices.IndexFunc(r.Frames[4].Messages, func(m Message) bool { return m.ID == f.Got }); i < 0 || r.Frames[4].Messages[i].From != 1 || f.Actor != 0 {
		t.Errorf("%s delivers message %d to %d", f.Step, f.Got, f.Actor)
	}
	if want := "It waits for a and c. a holds back its reply: the times are equal, and the name decides for its own request 3.a."; f.Peers[1].Why != want {
		t.Errorf("b: %s, want: %s", f.Peers[1].Why, want)
	}
}

// A peer that is paused inside believes that it still is, and the resource refuses its token.
func TestPausedHolder(t *testing.T) {
	var p Player
	word := "relay/3/1/radabdacdbadcafapark"
	r, _ := p.Play(strings.TrimSuffix(word, "rk"), 0)
	for r.Wrong == "" && r.Frames[len(r.Frames)-1].Resource.Writer != 1 {
		f := r.Frames[len(r.Frames)-1]
		next := f.Network
		switch b := f.Peers[1]; {
		case b.Phase == "inside":
			next = "fb"
		case b.Phase == "idle":
			next = "rb"
		}
		r, _ = p.Play(r.Word+next, 0)
	}
	r, _ = p.Play(r.Word+"qafa", 0)
	f := r.Frames[len(r.Frames)-1]
	if r.Wrong != "" || f.Resource.OK || f.Resource.Writer != 0 || !f.Verdict.OK {
		t.Errorf("%s: %s %+v, %+v", r.Word, r.Wrong, f.Resource, f.Verdict)
	}
}

// Two peers share the lock, and a resource takes what both write. A third one gets all of it when
// they have left; then it refuses what they write late.
func TestShare(t *testing.T) {
	var p Player
	r, _ := p.Play("relay/3/1/RaRb", 0)
	last := func() Frame { return r.Frames[len(r.Frames)-1] }
	until := func(peer int, step string) {
		for r.Wrong == "" && last().Peers[peer].Phase != "inside" {
			r, _ = p.Play(r.Word+last().Network, 0)
		}
		r, _ = p.Play(r.Word+step, 0)
	}
	until(0, "")
	until(1, "fbfa")
	if f := last(); f.Verdict.Text != "Safe so far: a and b share the lock." || !f.Resource.OK || f.Resource.Writer != 0 {
		t.Errorf("%s: %s %+v, %+v", r.Word, r.Wrong, f.Resource, f.Verdict)
	}
	r, _ = p.Play(r.Word+"rclalb", 0)
	until(2, "fcfb")
	if f := last(); f.Verdict.Text != "Safe so far: only c is inside." || f.Resource.OK || f.Resource.Writer != 1 {
		t.Errorf("%s: %s %+v, %+v", r.Word, r.Wrong, f.Resource, f.Verdict)
	}
}

// The prepared moments of the page are runs that can be played, with something to come.
func TestMoments(t *testing.T) {
	data, err := fs.ReadFile(page.Files(), "moments.json")
	if err != nil {
		t.Fatal(err)
	}
	var moments []struct {
		ID, Title, Text, Run string
		At                   int
	}
	if err := json.Unmarshal(data, &moments); err != nil || len(moments) == 0 {
		t.Fatal(moments, err)
	}
	for _, m := range moments {
		if r := play(t, m.Run); m.At <= 0 || m.At >= len(r.Frames)-1 || m.ID == "" || m.Title == "" || m.Text == "" {
			t.Errorf("%+v: frame %d of %d", m, m.At, len(r.Frames))
		}
	}
}

func TestBadWords(t *testing.T) {
	for word, want := range map[string]string{
		"":                        "a run is written",
		"<b>":                     "a run is written",
		"relai/3/1/":              "did you mean relay?",
		"relay/1/1/":              "2 to 9 peers",
		"relay/3/-1/":             "a seed is a number",
		"relay/3/99999999999999/": "a seed is a number",
	} {
		var p Player
		if _, err := p.Play(word, 0); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want: %s", word, err, want)
		}
	}
	for word, want := range map[string]string{
		"relay/3/1/ra!":     `step 2 cannot be read: "!"`,
		"relay/3/1/rada":    `step 2 cannot be read: "da"`,
		"relay/3/1/rard":    "names a peer that there is not",
		"relay/3/1/radaa":   "names one peer twice",
		"relay/3/1/rara":    "Step 2 of this run is not possible here: request a: it waits already.",
		"lamport/3/1/rat":   "Step 2 of this run is not possible here: lamport knows no time.",
		"relay/3/1/rakadab": "",
	} {
		var p Player
		r, err := p.Play(word, 99)
		if err != nil || !strings.Contains(r.Wrong, want) {
			t.Errorf("%q: %v, %q, want: %s", word, err, r.Wrong, want)
		}
	}
}

// FuzzPlay plays anything: it is refused, or sound.
func FuzzPlay(f *testing.F) {
	f.Add("relay/3/1/radabdbakatsatttXabrbOab", 0)
	f.Add("maekawa/5/2/rarbrcdabpbqbzacxabnabmabvab", 7)
	f.Add("raymond:star/9/4294967295/ricilg", -3)
	f.Fuzz(func(t *testing.T, word string, from int) {
		if len(word) > 500 {
			t.Skip()
		}
		var p Player
		r, err := p.Play(word, from)
		if err != nil {
			return
		}
		for _, f := range r.Frames {
			if !f.Verdict.OK {
				t.Fatalf("%s: %s", r.Word, f.Verdict.Text)
			}
		}
	})
}

// BenchmarkStep adds a step to a run of five peers, as the page does.
func BenchmarkStep(b *testing.B) {
	for b.Loop() {
		b.StopTimer()
		var p Player
		r, _ := p.Play("relay/5/1/", 0)
		b.StartTimer()
		for at := range 100 {
			r, _ = p.Play(r.Word+r.Frames[0].Next, at+1)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N)/100, "µs/step")
	b.ReportMetric(0, "ns/op")
}
