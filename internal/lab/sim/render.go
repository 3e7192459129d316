package sim

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
)

// Describe writes a message as people read it: reply(stamp 4.c).
func Describe(m algo.Message) string {
	fields := m.AppendFields(nil)
	if len(fields) == 0 {
		return m.Kind()
	}
	said := make([]string, len(fields))
	for i, f := range fields {
		said[i] = f.Key + " " + f.Value
	}
	return m.Kind() + "(" + strings.Join(said, ", ") + ")"
}

// Tell writes what a step did: who did what at which Lamport time, and below it
// what followed and why.
func (n *Network) Tell(e Event) string {
	var b strings.Builder
	s := e.Step
	who, other := n.names[s.Peer], algo.PeerName("")
	if s.Op.pairwise() {
		other = n.names[s.Other]
	}
	of := n.ofLock(e.Input.Lock)
	switch s.Op {
	case Request:
		fmt.Fprintf(&b, "%d %s wants%s the section%s\n", e.Input.Time, who, partOf(e.Input.Share), n.ofLock(n.callersOf(s)))
	case Cancel:
		fmt.Fprintf(&b, "%d %s gives up its request%s\n", e.Input.Time, who, strings.Replace(of, "of", "for", 1))
	case Try:
		fmt.Fprintf(&b, "%d %s wants to know whether the section%s is taken\n", e.Input.Time, who, of)
	case Release:
		fmt.Fprintf(&b, "%d %s leaves the section%s\n", e.Input.Time, who, of)
	case Downgrade:
		fmt.Fprintf(&b, "%d %s keeps%s the section%s\n", e.Input.Time, who, partOf(e.Input.Share), of)
	case Program:
		if in := e.Input; in.Kind != 0 {
			fmt.Fprintf(&b, "%d %s is told to %s: hold %d, move %d\n", in.Time, who, in.Kind, in.Ticket.Number, in.Ticket.Move)
		} else {
			fmt.Fprintln(&b, n.Format(s))
		}
	case Stray:
		fmt.Fprintf(&b, "%d the old process of %s, which is cut off, is told to %s%s the section%s\n", e.Input.Time, who, e.Input.Kind, partOf(e.Input.Share), of)
	case Deliver:
		fmt.Fprintf(&b, "%d %s receives %s%s from %s\n", e.Input.Time, other, Describe(e.Input.Message), of, who)
	case Contact:
		fmt.Fprintf(&b, "%d %s has contact with incarnation %d of %s", e.Input.Time, who, e.Input.Incarnation, other)
		if e.Input.KnewMe {
			fmt.Fprintf(&b, ", which has known an earlier %s", who)
		}
		b.WriteByte('\n')
	case Stop, Replace:
		n.tellStop(&b, e)
		n.tellStart(&b, e)
		return b.String()
	case Restart, Wipe, Damage:
		p := n.peers[s.Peer]
		fmt.Fprintf(&b, "%d %s starts again, as incarnation %d", p.clock.Now(), who, p.incarnation)
		if s.Op == Wipe {
			b.WriteString(", on an empty disk")
		}
		b.WriteByte('\n')
	case Down, Up:
		fmt.Fprintf(&b, "%d %s believes that its link to %s is %s\n", e.Input.Time, who, other, s.Op)
	case Leave:
		fmt.Fprintf(&b, "%d %s takes %s for gone\n", e.Input.Time, who, other)
	case Write:
		fmt.Fprintf(&b, "%d %s writes %s%s\n", e.Input.Time, who, memoText(e.Input.Memo), of)
	case Read:
		fmt.Fprintf(&b, "%d %s reads the memo%s\n", e.Input.Time, who, of)
	case Sync:
		what := "that it has all there is"
		if e.Input.Lock != "" {
			what = memoText(e.Input.Memo) + of
		} else if e.Input.Memo.Erase {
			what = "no memos any more"
		}
		fmt.Fprintf(&b, "%d %s has on its disk %s\n", e.Input.Time, who, what)
	case Answer, Change, Adopt:
		b.WriteString(n.tellVersion(e))
	case Raise:
		fmt.Fprintf(&b, "%d %s is to use only numbers above %d\n", e.Input.Time, who, e.Input.Token)
	case Fail:
		fmt.Fprintf(&b, "%d %s cannot write to its disk\n", e.Input.Time, who)
	case Wake:
		fmt.Fprintf(&b, "%d %s looks at its clock: %v\n", e.Input.Time, who, time.Duration(e.Input.Now))
	case Pass:
		fmt.Fprintf(&b, "%v pass\n", time.Duration(s.Time))
	case Lose:
		fmt.Fprintf(&b, "the link between %s and %s breaks\n", who, other)
	}
	for _, o := range e.Outputs {
		n.tellOutput(&b, o)
	}
	return b.String()
}

// tellStop writes what a stop in good order did: what was given up, and the stop itself.
func (n *Network) tellStop(b *strings.Builder, e Event) {
	for _, part := range e.parts {
		if part.Step.Op != Stop {
			b.WriteString(n.Tell(part))
			continue
		}
		fmt.Fprintf(b, "%d %s stops in good order\n", part.Input.Time, n.names[e.Step.Peer])
		for _, o := range part.Outputs {
			n.tellOutput(b, o)
		}
	}
}

// tellStart writes how a peer has started after a stop in good order, if it has. What is told of its
// clock and number is of now.
func (n *Network) tellStart(b *strings.Builder, e Event) {
	if e.stop == nil {
		return
	}

	p := n.peers[e.Step.Peer]
	fmt.Fprintf(b, "%d %s starts again, as incarnation %d, ", p.clock.Now(), p.name, p.incarnation)
	switch {
	case !e.stop.all:
		b.WriteString("as after a crash: it does not know all that binds it\n")
	case len(e.stop.promises) == 0:
		b.WriteString("bound by nothing\n")
	default:
		fmt.Fprintf(b, "bound by %s\n", n.describePromises(e.stop.promises))
	}
}

// describePromises writes promises as people read them.
func (n *Network) describePromises(list []algo.Promise) string {
	said := make([]string, len(list))
	for i, p := range list {
		said[i] = fmt.Sprintf("ballot %d for %v%s until %v", p.Ballot, p.Term, n.ofLock(p.Lock), time.Duration(p.Expiry))
	}
	return strings.Join(said, " and ")
}

func (n *Network) tellOutput(b *strings.Builder, o algo.Output) {
	of := n.ofLock(o.Lock)
	switch o.Kind {
	case algo.Send:
		fmt.Fprintf(b, "    sends %s%s to %s: %s\n", Describe(o.Message), of, o.To, o.Why)
	case algo.Enter:
		fmt.Fprintf(b, "    enters%s with token %d: %s\n", strings.Replace(of, " of ", " ", 1), o.Token, o.Why)
	case algo.Extend:
		fmt.Fprintf(b, "    may stay%s until %v: %s\n", strings.Replace(of, " of ", " in ", 1), time.Duration(o.Deadline), o.Why)
	case algo.Taken:
		fmt.Fprintf(b, "    hears that the section%s is taken at %s\n", of, o.To)
	case algo.Lost:
		fmt.Fprintf(b, "    loses the section%s: %s\n", of, o.Why)
	case algo.Issued:
		fmt.Fprintf(b, "    issues the ticket of hold %d\n", o.Token)
	case algo.Resumed:
		fmt.Fprintf(b, "    carries hold %d until %v: %s\n", o.Token, time.Duration(o.Deadline), o.Why)
	case algo.Voided:
		fmt.Fprintf(b, "    confirms the forced end of hold %d\n", o.Token)
	case algo.Rejected:
		fmt.Fprintf(b, "    rejects move %d of hold %d: %v\n", o.Ticket.Move, o.Token, o.Verdict)
	case algo.Floor:
		fmt.Fprintf(b, "    writes the floor %d\n", o.Token)
	case algo.Connect:
		fmt.Fprintf(b, "    asks for a link to %s\n", o.To)
	case algo.Note:
		fmt.Fprintf(b, "    %s\n", o.Why)
	case algo.Store:
		if o.Lock == "" && o.Memo != nil {
			b.WriteString("    gives up all its memos\n")
			return
		}
		if o.Lock == "" {
			b.WriteString("    has all the memos that there are\n")
			return
		}
		fmt.Fprintf(b, "    stores %s%s as number %d\n", memoText(o.Memo), of, o.Memo.Number)
	case algo.Written:
		fmt.Fprintf(b, "    has written %s%s\n", memoText(o.Memo), of)
	case algo.Shown:
		fmt.Fprintf(b, "    sees %s%s\n", cmp.Or(o.Memo.Text, "no memo"), of)
	case algo.Unsure:
		fmt.Fprintf(b, "    cannot tell the memo%s\n", of)
	case algo.Differs:
		fmt.Fprintf(b, "    does not enter%s: others share it in %d parts\n", strings.Replace(of, " of ", " ", 1), o.Share.Of)
	case algo.Refused:
		fmt.Fprintf(b, "    has not written the memo%s: there is no room\n", of)
	}
}

func memoText(m *algo.Memo) string {
	switch {
	case m.Erase:
		return "nothing in place of the empty memo"
	case m.Text == "":
		return "an empty memo"
	}
	return "memo " + m.Text
}

// partOf says how much of a section a caller wants, unless that is all of it.
func partOf(s algo.Share) string {
	if s == (algo.Share{}) {
		return ""
	}
	return formatShare(s) + " of"
}

// ofLock names the lock, where there are several.
func (n *Network) ofLock(lock string) string {
	if lock == "" || len(n.locks) == 1 {
		return ""
	}
	return " of " + lock
}

// Status says where everybody stands and what is on its way.
func (n *Network) Status() string {
	var b strings.Builder
	for i, name := range n.names {
		for l, lock := range n.locks {
			if len(n.locks) > 1 {
				fmt.Fprintf(&b, "%s: ", lock)
			}
			fmt.Fprintf(&b, "%s %s\n", name, n.standing(i, l))
		}
	}
	for i, from := range n.names {
		for j, to := range n.names {
			if i == j {
				continue
			}
			p, back := n.pair(i, j), n.pair(j, i)
			if p.link != p.now {
				fmt.Fprintf(&b, "%s has yet to learn of %s\n", from, to)
			}
			for _, k := range p.queue {
				late := ""
				if k.link != back.link {
					late = ", when they have contact"
				}
				fmt.Fprintf(&b, "%s -> %s %s%s%s\n", from, to, Describe(k.message), n.ofLock(k.lock), late)
			}
		}
	}
	return b.String()
}

func (n *Network) standing(i, l int) string {
	switch n.peers[i].phase[l] {
	case waiting:
		return "waits for " + join(n.peers[i].waitsFor(n.locks, l))
	case inside:
		return "is inside"
	}
	return "wants nothing"
}
