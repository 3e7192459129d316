package codec

import (
	"regexp"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/peer/node"
)

// The mark travels in the number of wanted voters, where peers of 0.15 look for it.
func TestMarkInMessages(t *testing.T) {
	ballot := algo.Stamp{Time: 1, Peer: "a", Incarnation: 1}
	for marked, want := range map[bool]string{false: `want_voters:\s*3\b`, true: `want_voters:\s*259\b`} {
		c := algo.Configuration{Version: 2, Policy: algo.Policy{CA: algo.Key{1}, WantVoters: 3, Marked: marked}}
		for _, m := range []membership.Message{
			membership.Report{Configuration: c},
			membership.Accept{Ballot: ballot, Value: c},
			membership.Promise{Version: 2, Ballot: ballot, Accepted: ballot, Value: &c},
		} {
			if sent := prototext.Format(roundTrip(t, node.Packet{Number: 1, Time: 1, Message: m})); !regexp.MustCompile(want).MatchString(sent) {
				t.Errorf("want %s in %s", want, sent)
			}
		}
	}
}
