package holder

import (
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// A sharer's LEFT can be lost although its link lasts, and only another WAIT repairs that.
func TestNewRequestsAskSharersAgain(t *testing.T) {
	t.Parallel()
	const ttl = 4000
	part := algo.Share{Take: 1, Of: 100}
	for _, c := range []struct {
		sharers int
		after   algo.Duration // from the first request to the second
		wants   algo.Share
		asked   int
	}{
		{fewSharers, 0, part, fewSharers},
		{50, ttl/4 - 1, part, 0},
		{50, ttl / 4, part, 50},
		{50, 0, algo.Share{Take: 1, Of: 50}, 50},
	} {
		r := room{site: &site.Lock{Site: new(site.Site)}, Sharers: make(site.Sharers, c.sharers)}
		r.site.TTL = ttl
		r.callFor(part)
		for i := range r.Sharers {
			r.Sharers[i].Share, r.Sharers[i].Called = part, true
		}

		r.site.Now = r.site.Now.Add(c.after)
		r.callFor(c.wants)
		if asked := len(r.uncalled()); asked != c.asked {
			t.Errorf("%+v: %d sharers are asked again", c, asked)
		}
	}
}
