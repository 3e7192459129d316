package voter

import (
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// Lender is what the voters of all locks of a peer have in common. It says whether they may vote,
// and keeps their numbers from going back when a lock is forgotten or the peer restarts.
type Lender struct {
	site     *site.Site
	abstains algo.Instant // No vote and no renewal is granted before then.
	joins    algo.Instant // A new voter votes for no request before then.
	floor    algo.Token   // on disk, or about to be
	folded   algo.Token   // the highest base of any lock that was dropped from memory
	unknown  algo.Token   // An incarnation whose disk is lost may have lent numbers up to this one.
	ballot   uint64       // counts the votes for all locks
}

// floorStep is by how much the floor on disk is raised beyond need. Each raise costs a sync, and a
// crash skips the numbers that were left.
const floorStep = 15 * msg.Block

// NewLender returns the lender of a new incarnation.
func NewLender(at *site.Site, s algo.Setup) Lender {
	// The last incarnation may have lent every number up to the floor.
	l := Lender{site: at, floor: s.Floor, folded: max(s.Floor, at.Floor())}
	if !s.Kept {
		// Its votes are forgotten, so this one waits until they have expired (rule 7).
		l.abstains = s.Now.Add(max(s.Bound, at.TTL+at.Slack(at.TTL)))
		if s.Blank { // The floor is only the wall clock, and a vote may have reached a block beyond that.
			l.unknown = s.Floor + 1 + msg.Block
		}
	}
	return l
}

// Grants reports whether this peer votes now.
func (l *Lender) Grants() bool { return l.site.Votes && !l.site.Stopped && l.site.Now >= l.abstains }

// Abstains returns the instant until which this peer grants nothing.
func (l *Lender) Abstains() algo.Instant { return l.abstains }

// StopAbstaining lets this peer vote at once. The caller has made sure that nobody relies on an
// earlier incarnation.
func (l *Lender) StopAbstaining() { l.abstains, l.unknown = l.site.Now, 0 }

// Base returns the highest number that may have been used for a lock that is not in memory.
func (l *Lender) Base() algo.Token { return max(l.folded, l.unknown) }

// promise makes sure that the floor on disk covers a ceiling that is about to be confirmed. The
// runtime syncs the floor before it carries out any later output.
func (l *Lender) promise(ceiling algo.Token) {
	if ceiling > l.floor {
		l.floor = ceiling + floorStep
		l.site.Out = append(l.site.Out, algo.Output{Kind: algo.Floor, Token: l.floor})
	}
}

// Raise makes the site's Least outlast a restart.
func (l *Lender) Raise() {
	if l.site.Votes {
		l.promise(l.site.Least)
	}
}

// Adopt follows the site into a new version. voted says whether the peer had a vote before.
func (l *Lender) Adopt(voted bool) {
	// The floor of the version covers what the earlier voters have lent (rule V3).
	l.folded = max(l.folded, l.site.Floor())
	if l.site.Votes && !voted {
		// A vote shuts out the sharers that the voter does not know, so they get time to ask (rule V6).
		l.joins = l.site.Now.Add(l.site.Retry() / 2)
	}
}
