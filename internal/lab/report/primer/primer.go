// Package primer describes each algorithm in at most a page, for reports. The texts
// are plain, and assume no more than Lamport clocks.
package primer

import (
	"slices"
	"strconv"
	"strings"
)

// Primer is what a report says about an algorithm.
type Primer struct {
	Idea   string // Idea is the algorithm in a paragraph.
	Rules  []Rule
	Safe   string // Safe says why no two peers are inside at the same time.
	Live   string // Live says why every request is granted.
	Crash  string // Crash says what happens when a holder dies.
	Limits string // Limits says what these arguments assume.
	Logs   string // Logs explains what the logs show beyond the rules. It may be empty.
	Source string // Source names the literature.
	Code   string // Code is the directory of the implementation.
	// Functions names the function that carries out each rule. It is set if the code numbers a longer list
	// of rules, and the rules of the primer then have letters.
	Functions []string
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
	Sends      []string // Sends lists the kinds of messages that it explains, as traces name them.
}

// Of returns the primer of an algorithm, or nil if there is none. Variants such as
// raymond:star share one.
func Of(name string) *Primer {
	name, _, _ = strings.Cut(name, ":")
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
	return p
}

// RuleOf returns the number or letter of the rule that explains a kind of message, or "" if no rule does.
func (p *Primer) RuleOf(kind string) string {
	i := slices.IndexFunc(p.Rules, func(r Rule) bool { return slices.Contains(r.Sends, kind) })
	switch {
	case i < 0:
		return ""
	case p.Functions != nil:
		return string(rune('A' + i))
	}
	return strconv.Itoa(i + 1)
}
