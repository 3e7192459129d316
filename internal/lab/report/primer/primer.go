// Package primer describes each algorithm in at most a page, for reports. The texts
// are plain, and assume no more than Lamport clocks.
package primer

import (
	"slices"
	"strconv"
	"strings"

	"github.com/conchlock/conch/internal/trace"
)

// Primer is what a report says about an algorithm.
type Primer struct {
	Title  string // Title is the algorithm's name in a heading.
	Idea   string // Idea is the algorithm in a paragraph.
	Rules  []Rule
	Suits  string // Suits says in two or three sentences why the algorithm suits the assignment, and at what price.
	Safe   string // Safe says why no two peers are inside at the same time.
	Live   string // Live says why every request is granted.
	Crash  string // Crash says what happens when a holder dies.
	Limits string // Limits says what these arguments assume.
	Logs   string // Logs explains what the logs show beyond the rules. It may be empty.
	Source string // Source names the literature.
	Code   string // Code is the directory of the implementation.
	// Stamps is set if the order of the stamps decides which request goes first.
	Stamps bool
	// Fields are the algorithm's cases of a Packet in peers.proto, and Types are the definitions of their
	// messages. A field or definition that is left out is marked by "...".
	Fields, Types []string
	// Functions names the function that carries out each rule. It is set if the code numbers a longer list
	// of rules, and the rules of the primer then have letters.
	Functions []string
	// Handlers are the algorithm's part of [Primer.Path].
	Handlers Handlers
	// Voting is nil unless a peer enters with the votes of a majority.
	Voting *Voting
}

// Voting names the kinds of messages by which an election can be found in the logs.
type Voting struct {
	Vote, Yield string   // One lends a vote, and the other gives it back.
	ByVoters    []string // Only voters send these.
}

// Rule is one rule of an algorithm.
type Rule struct {
	Name, Text string
	Lines      Lines
}

// Lines selects the lines of a log that a rule explains.
type Lines struct {
	Events          []trace.Kind
	Sends, Receives []string // kinds of messages, as traces name them
	Notes           []string // A note has only its words, so these are their beginnings.
}

// longWait begins the note that a peer writes, under any algorithm, while the rule for entering keeps it out.
const longWait = "has waited for "

func (l *Lines) has(e *trace.Event) bool {
	switch e.Kind {
	case trace.Send:
		return slices.Contains(l.Sends, e.Message.Kind)
	case trace.Receive:
		return slices.Contains(l.Receives, e.Message.Kind)
	case trace.Note:
		if strings.HasPrefix(e.Reason, longWait) {
			return slices.Contains(l.Events, trace.Enter)
		}
		return slices.ContainsFunc(l.Notes, func(start string) bool { return strings.HasPrefix(e.Reason, start) })
	}
	return slices.Contains(l.Events, e.Kind)
}

// Of returns the primer of an algorithm, or nil if there is none. Variants such as
// raymond:star differ only in their title.
func Of(name string) *Primer {
	name, variant, _ := strings.Cut(name, ":")
	if name == "relay" {
		return relay()
	}
	describe := map[string]func() *Primer{
		"ricart-agrawala": ricartAgrawala, "lamport": lamport, "maekawa": maekawa, "token-ring": tokenRing,
		"suzuki-kasami": suzukiKasami, "raymond": raymond, "naimi-trehel": naimiTrehel,
	}[name]
	if describe == nil {
		return nil
	}
	p := describe()
	p.Crash, p.Limits = classicCrash, classicLimits
	if p.Handlers == (Handlers{}) {
		p.Handlers = handledBy(p.Code+"/machine.go", "Machine.Step")
	}
	if variant != "" {
		p.Title += " (" + variant + ")"
	}
	return p
}

// RuleOf returns the number or letter of the rule that explains a line of a log, or "" if no rule does.
// Before is the peer's previous line, or nil. If several rules lead to an entry, that line may show which
// one has. Otherwise the result names them all.
func (p *Primer) RuleOf(e, before *trace.Event) string {
	sameStep := before != nil && before.Clock == e.Clock
	var names []string
	for i, r := range p.Rules {
		switch {
		case !r.Lines.has(e):
		case sameStep && r.Lines.has(before):
			return p.ruleName(i)
		default:
			names = append(names, p.ruleName(i))
		}
	}
	return strings.Join(names, " or ")
}

func (p *Primer) ruleName(i int) string {
	if p.Functions != nil {
		return string(rune('A' + i))
	}
	return strconv.Itoa(i + 1)
}
