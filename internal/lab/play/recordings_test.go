package play

import (
	"encoding/json"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/server/page"
)

// A recording lacks a rule, so the reasons of the real algorithm may be false in it. This test compares
// them with the picture. TestFind checks all sentences about the peers when it records them.
func TestRecordedSentencesAreTrue(t *testing.T) {
	var rules []struct{ ID string }
	index, err := fs.ReadFile(page.Files(), "rules/index.json")
	if err == nil {
		err = json.Unmarshal(index, &rules)
	}
	if err != nil || len(rules) == 0 {
		t.Fatal(rules, err)
	}

	for _, rule := range rules {
		frames := recording(t, rule.ID).Frames
		for at, f := range frames {
			for _, line := range f.Then {
				if claim := falseClaim(line, frames[:at+1]); claim != "" {
					t.Errorf("%s@%d: %q is false in %q", rule.ID, at, claim, line)
				}
			}
			for _, p := range f.Peers {
				if m := waitsFor.FindStringSubmatch(p.Why); m != nil && slices.Contains(peerNames.FindAllString(m[1], -1), p.Name) {
					t.Errorf("%s@%d: %s waits for itself: %s", rule.ID, at, p.Name, p.Why)
				}
			}
		}
	}
}

var (
	waitsFor  = regexp.MustCompile(`It waits for ([^.]+)\.`)
	peerNames = regexp.MustCompile(`\b[a-i]\b`)
	decides   = regexp.MustCompile(`the name decides for request \d+\.([a-i])`)
)

// falseClaim returns a part of a reason in the last frame that the frames contradict, or "".
func falseClaim(line string, frames []Frame) string {
	f := frames[len(frames)-1]
	phase := f.Peers[f.Actor].Phase
	heard := sinceRequest(frames)
	othersInside := false
	for i, p := range f.Peers {
		knowsOfRequest := slices.ContainsFunc(frames[1:], func(g Frame) bool {
			return g.Step == Step{Deliver, i, f.Actor}.String() && strings.Contains(g.What, "request")
		})
		othersInside = othersInside || knowsOfRequest && p.Phase == "inside"
	}

	for claim, holds := range map[string]bool{
		"heard from everybody":     len(heard[""]) == len(f.Peers)-1,
		"every peer has replied":   len(heard["reply"]) == len(f.Peers)-1,
		"a lease from a majority":  len(heard["token"]) > 0 || 2*(len(heard["vote"])+1) > len(f.Peers),
		"its request is the first": !othersInside,
		"the privilege is free":    phase != "inside",
		"it wants nothing":         phase == "idle",
		"it is not waiting":        phase != "waiting",
		"it is inside":             phase == "inside",
	} {
		if strings.Contains(line, claim) && !holds {
			return claim
		}
	}
	if m := decides.FindStringSubmatch(line); m != nil && f.Peers[number(algo.PeerName(m[1]))].Phase == "idle" {
		return m[0]
	}
	return ""
}

// sinceRequest returns the peers whose messages have reached the actor of the last frame since its
// request, by their kind. The empty kind has all of them.
func sinceRequest(frames []Frame) map[string]map[int]bool {
	actor := frames[len(frames)-1].Actor
	senders := make(map[string]map[int]bool)
	for at := len(frames) - 1; at > 0 && frames[at].Step != (Step{Op: Request, Peer: actor}).String(); at-- {
		for _, m := range frames[at-1].Messages {
			if m.ID != frames[at].Got || m.To != actor {
				continue
			}
			for _, kind := range []string{"", m.Kind} {
				if senders[kind] == nil {
					senders[kind] = make(map[int]bool)
				}
				senders[kind][m.From] = true
			}
		}
	}
	return senders
}
