package play

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// applyChanges lists the messages of every frame, as the page does.
func applyChanges(frames []Frame) {
	for k := range frames {
		f := &frames[k]
		if f.Change == nil {
			continue
		}
		f.Messages = slices.DeleteFunc(slices.Concat(frames[k-1].Messages, f.Change.Sent), func(m Message) bool {
			return slices.Contains(f.Change.Gone, m.ID)
		})
		for i, m := range f.Messages {
			f.Messages[i].Late = slices.Contains(f.Change.Late, Link{From: m.From, To: m.To})
		}
		slices.SortStableFunc(f.Messages, func(a, b Message) int { return cmp.Or(a.From-b.From, a.To-b.To) })
		f.Change = nil
	}
}

// A frame that says what has changed has the same messages as one that lists them.
func TestChanges(t *testing.T) {
	start, steps := "relay/9/1/"+strings.Repeat("raca", 5), []string{"zab", "dac", "dac", "rb", "dab", "ka", "sa", "mba"}
	whole := play(t, start+strings.Join(steps, ""))
	for k := range steps {
		var p Player
		word := start + strings.Join(steps[:k+1], "")
		r, err := p.Play(word, MaxSteps)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := whole.Frames[r.From].Messages, r.Frames[0].Messages; len(want) <= maxListed || !slices.Equal(got, want) {
			t.Errorf("%s: the changes give\n%v\nand the list is\n%v", word, got, want)
		}
	}
}

// Messages that pile up make a run no larger than its steps do, and it ends at a stated limit.
func TestMessagesPileUp(t *testing.T) {
	longtest.Skip(t)
	var p Player
	answer := string(p.JSON("relay/9/1/"+strings.Repeat("raca", 500), 0))
	if len(answer) > 4<<20 {
		t.Errorf("the run has %d bytes", len(answer))
	}
	if !strings.Contains(answer, "at most 4000 messages may be on their way") {
		t.Errorf("the run ends with %s", answer[len(answer)-200:])
	}
}

// The page walks through the frames before it shows why a step was refused, so they are a list
// even if there are none.
func TestRefusedStepHasNoFrames(t *testing.T) {
	var p Player
	if answer := string(p.JSON("relay/3/1/rara", 2)); !strings.Contains(answer, `"frames":[]`) || !strings.Contains(answer, "is not possible here") {
		t.Errorf("the answer is %s", answer)
	}
}
