package report

import (
	"fmt"

	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/lab/report/wording"
)

// asked lists what the assignment asks for and, for each, how it is met and
// where that can be seen.
func asked(d *draft, runs []*run, o *Options) {
	t := document.Table{
		Head: cells("requirement", "how it is met", "where it is shown"), ID: "asked-table",
		Caption: say("References such as ", mono("a:17"), " are lines of the logs in the appendix. With more than one run, they belong to the run named before them."),
	}
	row := func(name, what string, how document.Text, where func(r *run) document.Text) {
		t.Rows = append(t.Rows, cells(say(bold(name), " ", what), how, each(runs, where)))
	}
	row("R1", "There are peer nodes and a critical section. Any node may want to enter at any time.",
		say("Peers are processes that run the same program. None has a special role, and there is no server. Each asks when it wants to."),
		func(r *run) document.Text {
			return say(to(r.id("peers"), "the peers"), ", and ", r.nth(r.requests(), "requests at "))
		})
	row("R2", "Safety: at most one node is in it at a time.",
		say("The algorithm's rules ensure it. A checker that does not know the algorithm confirms it from the logs of all peers."),
		func(r *run) document.Text {
			return say(to(r.id("rules"), "the verdict"), ": ", r.rule("mutual exclusion"), "; ", r.allEntries())
		})
	row("R3", "Liveness: every node that asks enters eventually.",
		say("Requests are ordered, or a token goes round. The checker looks for requests that were never answered."),
		func(r *run) document.Text { return say(r.answered(), "; ", r.allEntries()) })
	row("T1", "Go.", say("Go, one module: ", mono(o.Module), "."), nil)
	row("T2", "A README that says how to start it.", say(mono("README.md"), " in ", o.repository(), ": ", mono("go run ./cmd/conch demo"), " and ", mono("go test ./..."), "."), nil)
	row("T3", "gRPC for all messages between nodes.",
		say("Each pair of peers has two gRPC streams, one opened by each. The schema is ", mono("internal/transport/wire/peers.proto"), "."),
		func(r *run) document.Text { return r.nth(r.contacts, "streams begin at ") })
	row("T4", "Nodes find each other: from a file of addresses, from the command line, or through Serf.",
		discovered(), nil)
	row("T5", "It is shown with at least three nodes.", say("The nodes are real processes on one machine."),
		func(r *run) document.Text { return say(to(r.id("setting"), wording.Count(len(r.peers), "peer"))) })
	row("T6", "The logs show the sequence of messages that leads to an entry.",
		say("Every message is logged where it is sent and where it is received, with its Lamport time and the reason. A program puts the logs into causal order."),
		func(r *run) document.Text { return r.sequence() })
	row("H", "One report as a PDF: discussion, link to the repository, the logs in its appendix.",
		say("This document, made from the logs by ", mono("conch report"), ". The repository: ", o.repository(), "."),
		func(r *run) document.Text { return say(to(r.id("logs"), "the logs")) })
	d.heading(1, "asked", "The assignment's requirements")
	d.add(t)
}

// each says the same of every run.
func each(runs []*run, where func(r *run) document.Text) document.Text {
	if where == nil {
		return nil
	}
	var t document.Text
	for i, r := range runs {
		if i > 0 {
			t = append(t, say(". ")...)
		}
		if len(runs) > 1 {
			t = append(t, say(fmt.Sprintf("Run %d: ", r.number))...)
		}
		t = append(t, where(r)...)
	}
	return t
}

// nth refers to the first few lines of a list.
func (r *run) nth(places []string, intro string) document.Text {
	const most = 3
	if len(places) == 0 {
		return say("nothing in the logs of this run")
	}
	t := say(intro, r.places(places[:min(len(places), most)], true))
	if len(places) > most {
		t = append(t, say(" and so on")...)
	}
	return t
}

// requests are the lines of the first request of each peer.
func (r *run) requests() []string {
	var list []string
	if r.lock == nil {
		return nil
	}
	seen := map[string]bool{}
	for _, e := range r.lock.entries {
		if e.asked > 0 && !seen[string(e.peer)] {
			seen[string(e.peer)] = true
			list = append(list, e.askedPos.String())
		}
	}
	return list
}

// rule is the answer to one of the checker's questions.
func (r *run) rule(name string) document.Span {
	for _, x := range r.verdict.Rules {
		if x.Name == name {
			return bold(x.Answer())
		}
	}
	return bold("unknown")
}

// allEntries refers to the table of entries.
func (r *run) allEntries() document.Span {
	if r.lock == nil || len(r.lock.entries) == 0 {
		return document.Span{Text: "nobody entered"}
	}
	return to(r.id("entries"), "all entries")
}

// answered says what became of the requests.
func (r *run) answered() string {
	t := &r.verdict.Totals
	text := fmt.Sprintf("%s, %d of them still waiting when the logs end", wording.Count(t.Entries+t.Cancelled+t.RequestsDied+t.Open, "request"), t.Open)
	if t.Cancelled+t.RequestsDied > 0 {
		text += fmt.Sprintf(" (%d given up, %d ended with their peers)", t.Cancelled, t.RequestsDied)
	}
	return text
}

// sequence refers to the entry that is told in full.
func (r *run) sequence() document.Text {
	if r.shown == nil {
		return say("nobody entered in this run")
	}
	return say(to(r.id("example"), fmt.Sprintf("entry %d, message by message", r.shown.number)), ", from ", r.line(r.shown.askedPos, true), " to ", r.line(r.shown.pos, true))
}

// discovered says how peers find each other.
func discovered() document.Text {
	return say("Peers get addresses from a file (", mono("--peers-file FILE"), "), from flags (", mono("--peer a=HOST:PORT"), "), or through Serf (",
		mono("--join HOST:PORT --voters a,b,c"), "). With Serf, the voters are named and found by gossip, and other peers can come and go.")
}
