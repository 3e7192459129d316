package conch

import (
	"fmt"
	"strings"
	"time"
)

// Ready returns nil if locks can be acquired at this peer now, as far as it knows. For
// this, a majority of the voters must be up, including this peer if it votes, and this
// peer must not be abstaining (see Status.Abstains). With the classic algorithms, all
// peers must be up. Otherwise the error says in one line what is missing, and names the
// peers. It wraps ErrClosed once the peer has stopped.
//
// A peer that abstains can acquire locks with the votes of the others, but is not
// ready. So if you restart peers one at a time and wait until each is ready, its vote
// counts again before the next one stops, and a majority is always there.
//
// A peer is ready although notes and runs cannot be stored, since other locks do not need
// them. Status.Store and the Warnings of a view tell of that.
func (p *Peer) Ready() error {
	if err := p.Err(); err != nil {
		return err
	}
	s, m := p.node.Standing(), p.node.Membership()
	if _, member := m.Configuration.Member(p.name); !member && !m.Open {
		return fmt.Errorf("%s is no member in version %d of the configuration: stop it, or add it with conch voters add", p.name, m.Configuration.Version)
	}
	var missing []string
	voters := len(m.Configuration.Voters())
	up, needed := 0, voters/2+1
	for _, o := range m.Peers {
		switch member, _ := m.Configuration.Member(o.Name); {
		case !member.Votes && p.leases:
		case !o.Up:
			missing = append(missing, fmt.Sprintf("%s (%s)", o.Name, o.Reason))
		case voteless(m, o) != "":
			missing = append(missing, fmt.Sprintf("%s (%s)", o.Name, voteless(m, o)))
		default:
			up++
		}
	}
	switch all := len(m.Peers); {
	case up < needed && p.leases:
		return fmt.Errorf("%d of %d voters are up, and %d are needed; missing: %s", up, voters, needed, strings.Join(missing, ", "))
	case up < all && !p.leases:
		return fmt.Errorf("%d of %d peers are up, and this algorithm needs all; missing: %s", up, all, strings.Join(missing, ", "))
	case s.Abstains > 0:
		return fmt.Errorf("%s grants no votes for another %s: it may have forgotten the votes that it granted before its restart",
			p.name, max(time.Millisecond, s.Abstains.Round(time.Millisecond)))
	}
	return nil
}
