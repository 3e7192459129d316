package report

import (
	"fmt"
	"slices"

	"github.com/conchlock/conch/internal/lab/check"
	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/text/words"
)

// requirement is something that the assignment asks for.
type requirement struct {
	name, title string
	how         document.Text // it is met
	see         document.Text // the sections about it; may be nil

	// A requirement that needs a run has these, too.
	shownBy  func(*run) bool
	evidence func(*run) document.Text
	lacking  string // what is wrong if no run shows it
	ofAll    bool   // Any run may add to the evidence, and not only those that are discussed.
}

// demands returns the requirements of the assignment.
func (a *assignment) demands() []requirement {
	return []requirement{{
		name: "R1", title: "peers, and a critical section that any node may request at any time",
		how:      say("All peers run the same program, and none coordinates the others. Each peer decides for itself when it asks."),
		see:      say(a.section("algorithm"), ". "),
		shownBy:  func(r *run) bool { return len(r.requests()) >= 2 },
		evidence: func(r *run) document.Text { return r.someLines("requests at ", r.requests()) },
		lacking:  "no run has granted requests of two peers",
	}, {
		name: "R2", title: "safety",
		how:      say("At most one peer is inside. The algorithm ensures it, and a checker tests it against the logs."),
		see:      say(a.section("why"), ". "),
		shownBy:  func(r *run) bool { return len(r.requests()) >= 2 && r.obeys("mutual exclusion") },
		evidence: func(r *run) document.Text { return say("verdict ", bold(verdictIn(r.verdict.Verdict))) },
		lacking:  "no run has entries of two peers that are known to exclude each other",
	}, {
		name: "R3", title: "liveness",
		how:      say("Every peer that asks gets in. No request can be passed over forever."),
		see:      say(a.section("why"), ". "),
		shownBy:  func(r *run) bool { return r.verdict.Totals.Entries > 0 },
		evidence: func(r *run) document.Text { return say(r.answered()) },
		lacking:  "no request was granted in any run",
	}, {
		name: "Technical 1", title: "Go",
		how: say("The peers and the checker are written in Go."), see: say(a.section("start"), "."),
	}, {
		name: "Technical 2", title: "a README",
		how: say(mono("README.md"), " says how to start the system."), see: say(a.section("start"), " has the commands."),
	}, {
		name: "Technical 3", title: "gRPC",
		how:      say("Each pair of peers has one gRPC stream in each direction. The service is shown below."),
		shownBy:  func(r *run) bool { return len(r.contacts) > 0 },
		evidence: func(r *run) document.Text { return r.someLines("streams open at ", r.contacts) },
		lacking:  "no run has a stream between two peers",
	}, {
		name: "Technical 4", title: "discovery",
		how:      say("By a file (", mono("--peers-file"), "), the command line (", mono("--peer"), ") or Serf (", mono("--join"), ")."),
		shownBy:  func(r *run) bool { return r.discovery() != nil },
		evidence: (*run).discovery,
		lacking:  "no run shows how its peers found each other",
		ofAll:    true,
	}, {
		name: "Technical 5", title: "a run with at least three nodes",
		how:      say("Each node is a process of its own."),
		see:      say(a.section("runs"), ". "),
		shownBy:  func(r *run) bool { return len(r.peers) >= 3 },
		evidence: func(r *run) document.Text { return say(words.Count(len(r.peers), "peer")) },
		lacking:  "no run has the logs of three peers",
	}, {
		name: "Technical 6", title: "messages that lead to an entry, and a discussion",
		how:      say("Sender and receiver log each such message with its Lamport time. The sender adds the reason."),
		see:      say(a.discussed(), ". "),
		shownBy:  func(r *run) bool { return r == a.calm && r.shown != nil && len(r.lock.kinds) > 0 },
		evidence: func(r *run) document.Text { return say("the logs are in ", to(r.id("logs"), "the appendix")) },
		lacking:  "no run has an entry that messages have led to",
	}}
}

// isOpen reports whether a requirement needs a run, and none shows it.
func (a *assignment) isOpen(q requirement) bool {
	return q.shownBy != nil && !slices.ContainsFunc(a.runs, q.shownBy)
}

// warnOfOpen warns of each requirement without evidence, and returns a sentence about all of them, or nil.
func (a *assignment) warnOfOpen() document.Text {
	var names []string
	for _, q := range a.demands() {
		if !a.isOpen(q) {
			continue
		}
		names = append(names, q.name)
		if a.Warn != nil {
			a.Warn(fmt.Sprintf("%s has no evidence: %s; add a run, such as one from conch demo", q.name, q.lacking))
		}
	}
	if names == nil {
		return nil
	}
	return say(bold("The logs have no evidence for "+words.Join(names, "and")+"."), " ", a.section("requirements"), " says what they lack. ")
}

// evidenceFor cites the runs that are discussed and show a requirement, or else the first run that does.
func (a *assignment) evidenceFor(q requirement) document.Text {
	switch {
	case q.shownBy == nil:
		return q.see
	case a.isOpen(q):
		return say(bold("None: "), q.lacking, ".")
	}

	candidates := a.shown
	if q.ofAll {
		candidates = a.runs[:min(len(a.runs), listedMax)]
	}
	cited := slices.DeleteFunc(slices.Clone(candidates), func(r *run) bool { return !q.shownBy(r) })
	if len(cited) == 0 {
		cited = append(cited, first(a.runs, q.shownBy))
	}

	text := q.see
	for _, r := range cited {
		text = say(text, fmt.Sprintf("Run %d: ", r.number), q.evidence(r), ". ")
	}
	return text
}

// requirements lists what the assignment asks for, how it is met, and the evidence.
func (a *assignment) requirements() {
	t := document.Table{Head: cells("requirement", "how it is met", "evidence")}
	for _, q := range a.demands() {
		t.Rows = append(t.Rows, cells(bold(q.name+": "+q.title), q.how, a.evidenceFor(q)))
	}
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

// someLines refers to the first few lines of a list.
func (r *run) someLines(intro string, places []string) document.Text {
	const most = 3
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

// obeys reports whether the checker has confirmed one of its rules.
func (r *run) obeys(name string) bool {
	return slices.ContainsFunc(r.verdict.Rules, func(x check.Rule) bool { return x.Name == name && x.Verdict == check.True })
}

// answered says what became of the requests.
func (r *run) answered() string {
	t := &r.verdict.Totals
	text := fmt.Sprintf("%d of %s granted", t.Entries, words.Count(t.Entries+t.Cancelled+t.RequestsDied+t.Open, "request"))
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
