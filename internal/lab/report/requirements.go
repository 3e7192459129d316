package report

import (
	"fmt"
	"slices"

	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/lab/report/wording"
)

// requirements lists what the assignment asks for, how it is met, and the evidence.
func (a *assignment) requirements() {
	t := document.Table{Head: cells("requirement", "how it is met", "evidence")}
	row := func(what string, how, evidence document.Text) {
		t.Rows = append(t.Rows, cells(bold(what), how, evidence))
	}
	row("R1: peers, and a critical section that any node may request at any time",
		say("All peers run the same program, and none coordinates the others. Each peer decides for itself when it asks."),
		say(a.section("algorithm"), ". ", a.ofRun(a.calm, a.calm.someLines("requests at ", a.calm.requests()))))
	row("R2: safety", say("At most one peer is inside. The algorithm ensures it, and a checker confirms it from the logs."),
		say(a.section("why"), ". ", a.ofShown(func(r *run) document.Text { return say("verdict ", bold(verdictIn(r.verdict.Verdict))) })))
	row("R3: liveness", say("Every peer that asks gets in. No request can be passed over forever."),
		say(a.section("why"), ". ", a.ofShown(func(r *run) document.Text { return say(r.answered()) })))
	row("Technical 1: Go", say("The peers and the checker are written in Go."), say(a.section("start"), "."))
	row("Technical 2: a README", say(mono("README.md"), " says how to start the system."), say(a.section("start"), " has the commands."))
	row("Technical 3: gRPC", say("Each pair of peers has one gRPC stream in each direction. The service is shown below."),
		a.ofRun(a.calm, a.calm.someLines("streams open at ", a.calm.contacts)))
	row("Technical 4: discovery", say("By a file (", mono("--peers-file"), "), the command line (", mono("--peer"), ") or Serf (", mono("--join"), ")."),
		a.discovery())
	row("Technical 5: a run with at least three nodes", say("Each node is a process of its own."),
		say(a.section("runs"), ". ", a.ofShown(func(r *run) document.Text { return say(wording.Count(len(r.peers), "peer")) })))
	row("Technical 6: messages that lead to an entry, and a discussion",
		say("Sender and receiver log each such message with its Lamport time. The sender adds the reason."),
		say(a.discussed(), ". The logs are in ", to(a.calm.id("logs"), "the appendix"), "."))
	a.part("requirements", "The requirements")
	a.paragraph("The evidence names a run, and cites its logs in the appendix: ", mono("a:17"), " means line 17 of the log of peer a, ",
		"which is the file ", mono("a.ndjson"), " of that run.")
	a.add(t)
	a.paragraph("The peers' service is defined in ", mono(schemaFile), ". A ", mono("Frame"), " carries packets, and an ", mono("Answer"),
		" acknowledges them. Each message of the algorithm is one ", mono("Packet"), ". This is an excerpt:")
	a.add(document.Code{Lines: schema(a.described())})
}

const schemaFile = "internal/peer/transport/wire/peers.proto"

// schema returns the lines of schemaFile that a reader needs for some algorithms. A test compares them with the file.
func schema(algorithms []*Algorithm) []string {
	lines := []string{
		"service Peers { rpc Link(stream Frame) returns (stream Answer); }",
		"message Packet {",
		"  uint64 time = 2; // the sender's Lamport clock",
		"  string lock = 3;",
	}
	var fields, types []string
	for _, x := range algorithms {
		for _, field := range x.Primer.Fields {
			if line := "    " + field; !slices.Contains(fields, line) { // Variants have the same messages.
				fields = append(fields, line)
			}
		}
		types = append(slices.DeleteFunc(types, func(t string) bool { return slices.Contains(x.Primer.Types, t) }), x.Primer.Types...)
	}
	if len(fields) > 0 {
		lines = slices.Concat(lines, []string{"  oneof message {"}, fields, []string{"  }"})
	}
	return slices.Concat(lines, []string{"}"}, types)
}

// discussed refers to the sections that discuss lines of the logs.
func (a *assignment) discussed() document.Text {
	text := a.section("contention")
	if a.hasSection("crash") {
		text = say(text, " and ", to("crash", fmt.Sprint("section ", a.number("crash"))))
	}
	return text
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
