package play

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// At every step of every algorithm, each sentence about a peer is one that this test knows, and is true.
func TestSentencesAreTrue(t *testing.T) {
	for _, algorithm := range append(roster.Names(), roster.Variants()...) {
		t.Run(algorithm, func(t *testing.T) {
			t.Parallel()
			for seed := range longtest.Pick[uint64](12, 100, 1000) {
				rng := rand.New(rand.NewPCG(seed, 0))
				setup := Setup{Algorithm: algorithm, Peers: 2 + rng.IntN(4), Seed: seed}
				withFaults := seed%2 == 1
				checkSentences(t, setup, func(w *world, at int) (Step, bool) {
					s, ok := w.next(at, true)
					if withFaults && (!ok || rng.IntN(6) == 0) {
						can := w.able(Op.listed)
						s, ok = can[rng.IntN(len(can))], true
					}
					return s, ok && at < 120
				})
			}
		})
	}
}

func TestSentencesAfterAnExit(t *testing.T) {
	for _, word := range []string{
		"raymond/3/12/rbradbarcdcaladab",
		"relay/5/2/rcdcadacdcddcbdbcrarerbrdddedaededddbdecdacdaddbedbddabdbadbcdeaddadceddcdecdebddclcdceledealadablbdbdld",
		"suzuki-kasami/3/6/rarcdcbdcarbdbala",
		"ricart-agrawala/3/1/radacdcadabdbarbdbcdcbdbakasambamab",
	} {
		setup, steps, err := Parse(word)
		if err != nil {
			t.Fatal(err)
		}
		checkSentences(t, setup, inTurn(steps))
	}
}

// inTurn chooses the steps of a list.
func inTurn(steps []Step) func(*world, int) (Step, bool) {
	return func(_ *world, at int) (Step, bool) { return steps[min(at, len(steps)-1)], at < len(steps) }
}

// witness is what the test has seen of each peer.
type witness struct {
	stamps   [MaxPeers]string        // of its latest request
	voted    [MaxPeers]algo.PeerName // to whom it sent its latest vote
	hadToken [MaxPeers]bool          // it has had the token, or the token was sent to it
}

func (seen *witness) note(i int, outputs []algo.Output) {
	for _, o := range outputs {
		seen.hadToken[i] = seen.hadToken[i] || o.Kind == algo.Enter
		if o.Kind != algo.Send {
			continue
		}
		switch o.Message.Kind() {
		case "request":
			seen.stamps[i] = strings.TrimPrefix(says(o.Message), "stamp ")
		case "vote":
			seen.voted[i] = o.To
		case "renew":
			seen.hadToken[i] = true
		case "token":
			seen.hadToken[i], seen.hadToken[number(o.To)] = true, true
		}
	}
}

// checkSentences plays the steps that next chooses, and checks all sentences after each.
func checkSentences(t *testing.T, setup Setup, next func(w *world, at int) (Step, bool)) {
	t.Helper()
	w, err := newWorld(setup)
	if err != nil {
		t.Fatal(err)
	}
	var steps []Step
	var seen witness
	for s, ok := next(w, 0); ok; s, ok = next(w, len(steps)) {
		steps = append(steps, s)
		e := w.do(s, len(steps))
		seen.note(e.Step.Actor(), e.Outputs)

		for i := range w.peers {
			text := w.peer(i).Why
			for sentence := range strings.SplitSeq(strings.TrimSuffix(text, "."), ". ") {
				if !isTrue(w, i, sentence, &seen) && !isTrueOfRelay(w, i, sentence, &seen) {
					t.Fatalf("%s: %s: %q is unknown or false in %q", Word(setup, steps), name(i), sentence, text)
				}
			}
			if lacks := omitted(w, i, text); lacks != "" {
				t.Fatalf("%s: %s: %q does not say %q", Word(setup, steps), name(i), text, lacks)
			}
		}
	}
}

// omitted returns what the text about a waiter of relay must say and does not, or "".
func omitted(w *world, i int, text string) string {
	if !w.leases || !w.runs(i) || !w.net.Wants(i, 0) {
		return ""
	}
	must := map[string]bool{
		list(w.holders()) + " is inside":  len(w.holders()) == 1,
		list(w.holders()) + " are inside": len(w.holders()) > 1,
		"It has no majority":              2*reachable(w, i) <= w.Peers,
	}
	for words, needed := range must {
		if needed && !strings.Contains(text, words) {
			return words
		}
	}
	return ""
}

func reachable(w *world, i int) (count int) {
	for j, p := range w.peers {
		if p.condition == running && !w.link(i, j).cut && !w.link(j, i).cut {
			count++
		}
	}
	return count
}

// isTrueOfRelay checks a sentence that only a waiter of relay has.
func isTrueOfRelay(w *world, i int, sentence string, seen *witness) bool {
	lent, reached := w.net.Standing(i, 0).Lent, reachable(w, i)
	known := map[string]bool{
		fmt.Sprintf("It has no majority: it reaches %d of %d peers, counting itself", reached, w.Peers): 2*reached <= w.Peers,

		list(w.holders()) + " are inside":             len(w.holders()) > 1,
		"It waits, and has voted for " + string(lent): lent != "" && seen.voted[i] == lent,
		"It last knew the token at " + string(lent):   lent != "" && seen.hadToken[number(lent)],
	}
	for _, u := range w.net.Underway(nil) {
		if u.Message.Kind() == "token" {
			known["The token is on its way to "+string(name(u.To))] = true
		}
	}
	return w.leases && w.net.Wants(i, 0) && known[sentence]
}

var (
	ofAnother = regexp.MustCompile(`^([a-i]) (is inside|is dead|is paused|holds back its reply|lets it wait)(?:: .* (\d+\.[a-i])\b.*)?$`)
	numbers   = regexp.MustCompile(`\d+\.\d s`)
)

// isTrue checks a sentence about peer i against the machines.
func isTrue(w *world, i int, sentence string, seen *witness) bool {
	s, is := w.net.Standing(i, 0), w.peers[i].condition
	inside, wants := w.net.Inside(i, 0), w.net.Wants(i, 0)
	ended := inside && w.leases && s.Left <= 0

	if m := ofAnother.FindStringSubmatch(sentence); m != nil {
		j := number(algo.PeerName(m[1]))
		precedes := w.net.Wants(j, 0) && m[3] == seen.stamps[j] && slices.Contains(s.WaitsFor, name(j))
		return map[string]bool{
			"is inside":            w.net.Inside(j, 0) && (!w.leases || w.net.Standing(j, 0).Left > 0),
			"is dead":              w.peers[j].condition == dead,
			"is paused":            w.peers[j].condition == paused,
			"holds back its reply": precedes,
			"lets it wait":         precedes,
		}[m[2]]
	}

	// Whom a peer of relay has lent its vote is a belief, and a peer never waits for itself.
	isFact := !slices.Equal(s.WaitsFor, []algo.PeerName{s.Lent}) && !slices.Contains(s.WaitsFor, name(i))
	rests := !wants && !inside && is != dead // TestShapeAndToken counts the tokens.
	withToken := fmt.Sprint("It is inside with fencing token ", w.peers[i].token)
	return map[string]bool{
		"It does not want the lock":        !wants && !inside,
		"It waits":                         wants,
		"It waits until time has passed":   wants && w.leases && len(s.WaitsFor) == 0,
		"It waits for " + list(s.WaitsFor): wants && isFact,
		"The token rests here":             rests,
		"The privilege rests here":         rests,

		withToken:                           inside && !ended && is == running,
		withToken + ", and shares the lock": inside && !ended && w.peers[i].shares,
		"It believes that it is inside, but its lease has ended": ended,
		"Its lease has ended": ended,
		"Its lease ends in T": inside && s.Left > 0,

		"It is paused, and does nothing at all":        is == paused,
		"It is paused, and believes that it is inside": is == paused && inside,
		"It is dead":     is == dead,
		"It died inside": is == dead && inside,
		"It died inside, and nobody can know whether it will come back":                        is == dead && inside && !w.leases,
		"Programs that it served before it died may still believe that they are inside, for T": s.Outlived > 0,
	}[numbers.ReplaceAllString(sentence, "T")]
}

// Where two requests have the same time, none is called older or younger.
func TestTiesAreDecidedByName(t *testing.T) {
	for _, algorithm := range []string{"ricart-agrawala", "lamport", "maekawa"} {
		word, said := algorithm+"/3/1/rarbrc", ""
		for {
			frames := play(t, word).Frames
			last := frames[len(frames)-1]
			said += text(t, last)
			if last.Network == "" {
				break
			}
			word += last.Network
		}
		if strings.Contains(said, "older") || strings.Contains(said, "younger") || !strings.Contains(said, "the times are equal, and the name decides") {
			t.Errorf("%s says %s", word, said)
		}
	}
}

func TestLateMessagesArriveBeforeTimePasses(t *testing.T) {
	frames := play(t, "relay/3/1/razabzac").Frames
	if next := frames[len(frames)-1].Network; next != "dab" && next != "dac" {
		t.Errorf("the next step is %q", next)
	}
}

func TestRecordingEndsInWholeSentences(t *testing.T) {
	frames := recording(t, "naimi-trehel-rest").Frames
	last := frames[len(frames)-1]
	if got, want := last.Then[0]+" | "+last.Peers[1].Why, "keeps the token, although it wants nothing | It waits for a and c."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
