package play

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo/roster"
)

// Run is a run as the page gets it.
type Run struct {
	Setup
	Word   string  `json:"word"`   // of the run, as far as it could be played
	From   int     `json:"from"`   // the number of the first frame
	Frames []Frame `json:"frames"` // one more than there are steps
	Cost   Cost    `json:"cost"`   // what an entry takes, according to the paper
	Shape  Shape   `json:"shape,omitzero"`
	Wrong  string  `json:"wrong,omitempty"` // why the rest was not played
}

// Cost is how many messages an entry takes, according to the algorithm's paper.
type Cost struct {
	Light     string  `json:"light"` // the formula, if nobody else wants the lock
	LightMean float64 `json:"lightMean"`
	Heavy     string  `json:"heavy"` // if everybody wants it all the time
	HeavyMean float64 `json:"heavyMean"`
}

// Player plays runs. It remembers the last one, so that one more step takes no longer than
// that step.
type Player struct {
	steps []Step
	world *world // after steps; nil: there is none
}

// Play plays the run that word stands for, and returns its frames from the number from on.
// Frame 0 is the start, frame 1 what the first step led to. If a part of the word cannot be
// read or played, the run ends before it, and Run.Wrong says why. The error is for a word
// that is no run at all.
func (p *Player) Play(word string, from int) (Run, error) {
	setup, steps, wrong := Parse(word)
	if setup == (Setup{}) {
		return Run{}, wrong
	}
	from = max(0, min(from, len(steps)))
	r := Run{Setup: setup, From: from, Frames: []Frame{}, Cost: costOf(setup), Shape: shapeOf(setup)}
	if wrong != nil {
		r.Wrong = fmt.Sprintf("The end of this run was not played: %v.", wrong)
	}
	if !p.follows(setup, steps, from) {
		w, err := newWorld(setup)
		if err != nil {
			return Run{}, err
		}
		p.steps, p.world = nil, w
	}
	if from == 0 {
		f := p.world.frame(0)
		f.What = "The peers know each other, and nobody wants the lock."
		r.Frames = append(r.Frames, f)
	}
	for at := len(p.steps) + 1; at <= len(steps); at++ {
		s := steps[at-1]
		if len(p.world.sent) > MaxMessages {
			r.Wrong = fmt.Sprintf("This run was not played from step %d on: at most %d messages may be on their way.", at, MaxMessages)
			break
		}
		if err := p.world.refuse(s); err != nil {
			r.Wrong = fmt.Sprintf("Step %d of this run is not possible here: %v.", at, err)
			break
		}
		e := p.world.do(s, at)
		p.steps = append(p.steps, s)
		if at >= from {
			f := p.world.frame(at)
			f.list(p.world, at, e.gone, at == from)
			f.tell(p.world, s, e)
			r.Frames = append(r.Frames, f)
		}
	}
	r.Word = Word(setup, p.steps)
	return r, nil
}

// JSON is Play for the page: it returns a [Run], or {"error": TEXT}.
func (p *Player) JSON(word string, from int) []byte {
	var answer any
	run, err := p.Play(word, from)
	if answer = run; err != nil {
		answer = map[string]string{"error": err.Error()}
	}
	text, err := json.Marshal(answer)
	if err != nil {
		panic(err) // it is made of text and numbers
	}
	return text
}

// follows says that the run which is remembered is a beginning of this one, and that the
// frames from the number from on are yet to come.
func (p *Player) follows(setup Setup, steps []Step, from int) bool {
	return p.world != nil && p.world.Setup == setup && len(p.steps) < from && slices.Equal(p.steps, steps[:len(p.steps)])
}

func costOf(s Setup) Cost {
	c, ok := roster.CostOf(s.Algorithm)
	if !ok {
		return Cost{}
	}
	light, _ := c.Light.Mean(s.Peers)
	_, heavy := c.Heavy.Mean(s.Peers)
	return Cost{Light: c.Light.Text, LightMean: light, Heavy: c.Heavy.Text, HeavyMean: heavy}
}
