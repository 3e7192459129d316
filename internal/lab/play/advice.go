package play

import "fmt"

// advice says how to go on with a run in which the network has nothing left to do.
func (w *world) advice() string {
	var waits, mayAsk bool
	for i, p := range w.peers {
		waits = waits || p.condition != dead && w.net.Wants(i, 0)
		mayAsk = mayAsk || w.possible(Step{Op: Request, Peer: i})
	}
	if mayAsk && !waits {
		return "Ask for the lock at a peer."
	}

	if inside := w.holders(); len(inside) > 0 {
		return w.adviceAbout(number(inside[0]))
	}

	// Messages that cannot arrive show which fault matters.
	for _, u := range w.net.Underway(nil) {
		switch {
		case !w.runs(u.To):
			return w.adviceAbout(u.To)
		case w.link(u.From, u.To).cut:
			return adviceAboutLink(u.From, u.To)
		}
	}

	for i := range w.peers {
		if !w.runs(i) {
			return w.adviceAbout(i)
		}
	}
	for k, l := range w.links {
		if l.cut {
			return adviceAboutLink(k/w.Peers, k%w.Peers)
		}
	}
	return ""
}

// adviceAbout says what to do about a peer that is dead, paused or inside.
func (w *world) adviceAbout(i int) string {
	switch w.peers[i].condition {
	case dead:
		return fmt.Sprintf("Start %s again.", name(i))
	case paused:
		return fmt.Sprintf("Let %s go on.", name(i))
	default:
		return fmt.Sprintf("Let %s leave.", name(i))
	}
}

func adviceAboutLink(i, j int) string {
	return fmt.Sprintf("Repair the link between %s and %s.", name(min(i, j)), name(max(i, j)))
}
