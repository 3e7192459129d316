package live

import (
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

func TestSummaryIsThatOfStatus(t *testing.T) {
	ends := time.Unix(1, 0)
	health := func(survives int, b, c bool) view.Health {
		return view.Health{Survives: survives, Voters: []view.Voter{{Votes: true}, {Votes: b}, {Votes: c}}}
	}
	for want, s := range map[string]conch.Status{
		"3 voters, encrypted, survives 1 failure":                              {Health: health(1, true, true), CertificateEnds: ends},
		"3 voters, partly encrypted, survives 1 failure":                       {Health: health(1, true, true), CertificateEnds: ends, Peers: []conch.PeerStatus{{Up: true}}},
		"3 voters (2 can vote), encrypted, survives no failure":                {Health: health(0, true, false), CertificateEnds: ends, Peers: []conch.PeerStatus{{}}},
		"3 voters (1 can vote), not encrypted, too few votes to acquire locks": {Health: health(-1, false, false)},
	} {
		if got := peerOf(s).Summary; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
