package play

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo/roster"
)

// settled plays a word, lets the network do all that it can without time passing, and returns the last frame.
func settled(t *testing.T, word string) Frame {
	t.Helper()
	for {
		frames := play(t, word).Frames
		last := frames[len(frames)-1]
		if last.Network == "" || last.Network == "t" {
			return last
		}
		word += last.Network
	}
}

// Without faults, messages keep to the shape, and a token is in exactly one place.
func TestShapeAndToken(t *testing.T) {
	for _, algorithm := range append(roster.Names(), roster.Variants()...) {
		word := algorithm + "/7/3/"
		var p Player
		for at := range 150 {
			r, err := p.Play(word, at)
			if err != nil {
				t.Fatal(err)
			}
			f := r.Frames[0]
			word += f.Next

			places, rests := 0, 0
			for _, m := range f.Messages {
				isNeighbour := (m.From+1)%r.Peers == m.To || (m.To+1)%r.Peers == m.From
				isBranch := r.Shape.Parents == nil || r.Shape.Parents[m.From] == m.To || r.Shape.Parents[m.To] == m.From
				if r.Shape.Ring && !isNeighbour || !isBranch {
					t.Fatalf("%s: %+v leaves %+v", r.Word, m, r.Shape)
				}
				if m.Kind == "token" || m.Kind == "privilege" {
					places++
				}
			}
			hasToken := tokenOf(algorithm) != ""
			if places > 0 && !hasToken {
				t.Fatalf("%s has a token", r.Word)
			}

			for _, peer := range f.Peers {
				if peer.Rests != "" {
					rests++
				}
				if peer.Phase == "inside" {
					places++
				}
			}
			mayLackToken := !hasToken || roster.Leases(algorithm)
			if places+rests > 1 || places+rests == 0 && !mayLackToken || rests > 0 && !hasToken {
				t.Fatalf("%s: the token rests at %d peers, and is in %d other places", r.Word, rests, places)
			}
		}
	}
}

func TestRestingToken(t *testing.T) {
	for word, want := range map[string]string{
		"token-ring/3/1/":            "token,,",
		"token-ring/3/1/ka":          ",,",
		"raymond/3/1/rcdcadaclc":     ",,privilege",
		"relay/3/1/rbdbadabdbcdcblb": ",token,",
	} {
		frames := play(t, word).Frames
		var got []string
		for _, p := range frames[len(frames)-1].Peers {
			got = append(got, p.Rests)
		}
		if strings.Join(got, ",") != want {
			t.Errorf("%s: got %q, want %q", word, got, want)
		}
	}
}

func TestAdvice(t *testing.T) {
	for word, want := range map[string]string{
		"ricart-agrawala/3/1/":        "Ask for the lock at a peer.",
		"ricart-agrawala/3/1/rarb":    "Let a leave.",
		"ricart-agrawala/3/1/rakc":    "Start c again.",
		"ricart-agrawala/3/1/rapc":    "Let c go on.",
		"ricart-agrawala/3/1/raxca":   "Repair the link between a and c.",
		"ricart-agrawala/2/1/kakb":    "Start a again.",
		"raymond/3/1/rakarb":          "Start a again.",
		"raymond/5/1/keXabrb":         "Repair the link between a and b.",
		"suzuki-kasami/3/1/kcrarb":    "Let a leave.",
		"suzuki-kasami/3/1/rarbdbapb": "Let a leave.",
	} {
		if got := settled(t, word).Advice; got != want {
			t.Errorf("%s: got %q, want %q", word, got, want)
		}
	}
}

func TestWaiterWithoutMajority(t *testing.T) {
	got := settled(t, "relay/2/1/radabdbarbdbaka").Peers[1].Why
	if want := "It has no majority: it reaches 1 of 2 peers, counting itself."; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The first exercise has a run in which c enters first, although b asks before the request of c reaches it.
func TestExerciseOnTheOldestRequest(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/study.md")
	if err != nil {
		t.Fatal(err)
	}
	word := regexp.MustCompile(`ricart-agrawala/3/1/\w+`).Find(manual)
	frames := play(t, string(word)).Frames

	at := func(step string) int { return slices.IndexFunc(frames, func(f Frame) bool { return f.Step == step }) }
	last := frames[len(frames)-1]
	if at("rb") > at("dcb") || last.Entries != 1 || last.Peers[2].Phase != "inside" {
		t.Errorf("%s: b asks at step %d, hears of c at step %d, and the end is %+v", word, at("rb"), at("dcb"), last.Peers)
	}
}
