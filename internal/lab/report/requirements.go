package report

import (
	"fmt"

	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/lab/report/wording"
)

// requirements lists what the assignment asks for, how it is met, and the evidence.
func (a *assignment) requirements() {
	t := document.Table{Head: cells("requirement", "how it is met", "evidence")}
	row := func(what string, how, evidence document.Text) {
		t.Rows = append(t.Rows, cells(bold(what), how, evidence))
	}
	row("Peers without a central server", say("All peers run the same program. None coordinates the others."),
		say(to("algorithm", "Section 3"), "."))
	row("Any node may ask at any time", say("In the runs, each peer asks after random pauses."),
		a.ofRun(a.calm, a.calm.someLines("requests at ", a.calm.requests())))
	row("Safety: at most one node is inside", say("The algorithm ensures it, and a checker confirms it from the logs."),
		say(to("why", "Section 7"), ". ", a.ofShown(func(r *run) document.Text { return say("verdict ", bold(verdictIn(r.verdict.Verdict))) })))
	row("Liveness: every node that asks gets in", say("No request can be passed over forever."),
		say(to("why", "Section 7"), ". ", a.ofShown(func(r *run) document.Text { return say(r.answered()) })))
	row("Go and gRPC", say("Each pair of peers has one gRPC stream in each direction. The schema is ", mono("peers.proto"), " in ", mono("internal/transport/wire"), "."),
		a.ofRun(a.calm, a.calm.someLines("streams open at ", a.calm.contacts)))
	row("Nodes find each other", say("Through a file (", mono("--peers-file"), "), flags (", mono("--peer"), ") or Serf (", mono("--join"), ")."),
		a.discovery())
	row("Three nodes or more", say("Each node is a process of its own."),
		a.ofShown(func(r *run) document.Text { return say(wording.Count(len(r.peers), "peer")) }))
	row("Logs show the messages that lead to an entry", say("Sender and receiver log each message with its Lamport time. The sender adds the reason."),
		say(to("contention", "Section 5"), " and ", to("crash", "section 6"), "."))
	row("A report with the logs", say("This document, made from the logs by ", mono("conch report"), "."),
		say(to(a.runs[0].id("logs"), "The appendix"), "."))
	a.part("requirements", "2. The requirements")
	a.paragraph("The evidence cites the logs in the appendix: ", mono("a:17"), " is line 17 in the log of peer a.")
	a.add(t)
}

// ofRun makes a sentence about a run.
func (a *assignment) ofRun(r *run, text document.Text) document.Text {
	return say(fmt.Sprintf("Run %d: ", r.number), text, ".")
}

// ofShown makes a sentence about each run that is discussed.
func (a *assignment) ofShown(about func(*run) document.Text) document.Text {
	var t document.Text
	for _, r := range a.shown {
		t = say(t, a.ofRun(r, about(r)), " ")
	}
	return t
}

// discovery says how to try each way of discovery, and cites a run with Serf if there is one.
// A peer with a fixed list records nothing about where the list came from.
func (a *assignment) discovery() document.Text {
	try := say(mono("conch demo --discovery"), " shows each way.")
	if r := first(a.runs, func(r *run) bool { return len(r.joins) > 0 }); r != nil {
		return say(a.ofRun(r, r.someLines("Serf finds peers at ", r.joins)), " ", try)
	}
	return try
}

// someLines refers to the first few lines of a list.
func (r *run) someLines(intro string, places []string) document.Text {
	const most = 3
	if len(places) == 0 {
		return say("nothing in the logs")
	}
	return say(intro, r.places(places[:min(len(places), most)], false))
}

// requests returns the line of the first request of each peer.
func (r *run) requests() []string {
	if r.lock == nil {
		return nil
	}
	var list []string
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

// answered says what became of the requests.
func (r *run) answered() string {
	t := &r.verdict.Totals
	text := fmt.Sprintf("%d of %s granted", t.Entries, wording.Count(t.Entries+t.Cancelled+t.RequestsDied+t.Open, "request"))
	for _, other := range []struct {
		n    int
		what string
	}{{t.Cancelled, "cancelled"}, {t.RequestsDied, "lost in a crash"}, {t.Open, "still waiting at the end"}} {
		if other.n > 0 {
			text += fmt.Sprintf(", %d %s", other.n, other.what)
		}
	}
	return text
}
