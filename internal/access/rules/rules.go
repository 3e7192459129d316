// Package rules decides who may do what with which locks. An operator writes the rules in a
// file; docs/security.md describes it.
//
// Rules only ever allow, so their order does not matter, and a rule that is added takes
// nothing away. What no rule allows is refused. Without a file there are no rules, and
// this package refuses nothing. At the socket, package service then lets only root and the peer's
// user end holds by force or change the voters.
//
// A limited credential has rights of its own. Its client may do only what both these and the rules
// allow, so a peer without rules gives it no more than any other.
package rules

import (
	"slices"

	"github.com/conchlock/conch/internal/access/rights"
)

// Action is what a program wants to do with a lock.
type Action = rights.Action

// The actions.
const (
	See    = rights.See
	Take   = rights.Take
	Ask    = rights.Ask
	End    = rights.End
	Voters = rights.Voters
)

// Set is the rules of a file. A nil Set allows everything that the credential does.
type Set struct{ rules []rule }

// rule is one of them.
type rule struct {
	line  int
	who   []string // as an Identity has them, or anyone
	typed []string // who, as the file has them
	locks []rights.Pattern
	may   Action
}

// Allowed says that somebody may do something with a lock, whose name is in its one
// spelling.
func (s *Set) Allowed(who Identity, do Action, lock string) bool {
	return who.rights.Allow(do, lock) && (s == nil || s.Why(who, do, lock) != 0)
}

// AllowedAll says that somebody may do something with every lock.
func (s *Set) AllowedAll(who Identity, do Action) bool {
	return who.rights.AllowAll(do) && (s == nil || s.why(who, do, rights.All()) != 0)
}

// Why returns the line of the first rule that allows it; 0 if none does. It ignores the credential.
func (s *Set) Why(who Identity, do Action, lock string) (line int) {
	return s.why(who, do, rights.Pattern{Text: lock})
}

func (s *Set) why(who Identity, do Action, lock rights.Pattern) (line int) {
	for _, r := range s.rules {
		if r.may&do == do && r.names(who) && lock.Within(r.locks) {
			return r.line
		}
	}
	return 0
}

// Named says that there is something that somebody may do. Whoever may do nothing learns
// nothing either, not even which peers there are.
func (s *Set) Named(who Identity) bool {
	return who.rights.AllowAny() && (s == nil || slices.ContainsFunc(s.rules, func(r rule) bool { return r.names(who) }))
}

// Mentions reports whether a rule has the name of an identity. Rules for anyone do not count.
func (s *Set) Mentions(who Identity) bool {
	return s != nil && slices.ContainsFunc(s.rules, func(r rule) bool { return slices.Contains(r.who, who.own()) })
}

// names says that a rule is about somebody.
func (r *rule) names(who Identity) bool {
	return slices.ContainsFunc(r.who, func(name string) bool { return name == anyone || slices.Contains(who.names, name) })
}
