// Package rules decides who may do what with which locks. An operator writes the rules in a
// file; docs/security.md describes it.
//
// Rules only ever allow, so their order does not matter, and a rule that is added takes
// nothing away. What no rule allows is refused. Without a file there are no rules, and
// everybody may do everything.
package rules

import (
	"slices"
	"strings"
)

// Action is what a program wants to do with a lock. An Action may also be a set of them.
type Action uint8

// The actions. Whoever may do something with a lock may see it, too: the answer shows it.
const (
	See    Action = 1 << iota // who holds it, and who waits
	Take                      // hold it
	Ask                       // ask its holder to give way
	End                       // end somebody else's hold
	Voters                    // change the voters, their addresses and the TTL, which concerns all locks
)

// Words are the actions as a file has them, the first one first.
var Words = [...]string{"see", "take", "ask", "end", "voters"}

// String returns the words for a set of actions.
func (a Action) String() string {
	var words []string
	for i, word := range Words {
		if a&(1<<i) != 0 {
			words = append(words, word)
		}
	}
	return strings.Join(words, ", ")
}

// Set is the rules of a file. A nil Set allows everything.
type Set struct{ rules []rule }

// rule is one of them.
type rule struct {
	line  int
	who   []string // as an Identity has them, or anyone
	locks []pattern
	may   Action
}

// pattern is the name of a lock, or what the names of several begin with.
type pattern struct {
	text   string
	prefix bool
}

// all is the pattern of every lock.
var all = pattern{"", true}

// covers says that a pattern fits each name that another one fits.
func (p pattern) covers(other pattern) bool {
	if p.prefix {
		return strings.HasPrefix(other.text, p.text)
	}
	return p == other
}

// Allowed says that somebody may do something with a lock, whose name is in its one
// spelling.
func (s *Set) Allowed(who Identity, do Action, lock string) bool {
	return s == nil || s.Why(who, do, lock) != 0
}

// AllowedAll says that somebody may do something with every lock.
func (s *Set) AllowedAll(who Identity, do Action) bool {
	return s == nil || s.why(who, do, all) != 0
}

// Why returns the line of the first rule that allows it; 0 if none does.
func (s *Set) Why(who Identity, do Action, lock string) (line int) {
	return s.why(who, do, pattern{text: lock})
}

func (s *Set) why(who Identity, do Action, lock pattern) (line int) {
	for _, r := range s.rules {
		if r.may&do == do && r.names(who) && r.reaches(lock) {
			return r.line
		}
	}
	return 0
}

// Named says that there is something that somebody may do. Whoever may do nothing learns
// nothing either, not even which peers there are.
func (s *Set) Named(who Identity) bool {
	return s == nil || slices.ContainsFunc(s.rules, func(r rule) bool { return r.names(who) })
}

// Mentions reports whether a rule has the name of an identity. Rules for anyone do not count.
func (s *Set) Mentions(who Identity) bool {
	return s != nil && len(who) > 0 && slices.ContainsFunc(s.rules, func(r rule) bool { return slices.Contains(r.who, who[0]) })
}

// names says that a rule is about somebody.
func (r *rule) names(who Identity) bool {
	return slices.ContainsFunc(r.who, func(name string) bool { return name == anyone || slices.Contains(who, name) })
}

// reaches says that a rule is about a lock, or about all that a pattern fits.
func (r *rule) reaches(lock pattern) bool {
	return slices.ContainsFunc(r.locks, func(p pattern) bool { return p.covers(lock) })
}
