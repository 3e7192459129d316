// Package rights says what may be done with which locks. It has the words that rules and limited
// credentials share, and the rights that such a credential carries.
package rights

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/conchlock/conch/algo/membership"
)

// Rights is what a limited credential lets its client do. They apply in addition to the rules of
// a peer. A nil *Rights sets no limit.
type Rights struct {
	may   Action
	locks []Pattern
	text  string // see Encode
}

// New returns the rights to do some things with some locks, or nil if both lists are nil. If only
// locks is nil, they are for all locks. An empty list is an error, so that it never lifts a limit.
func New(may, locks []string) (*Rights, error) {
	switch {
	case may == nil && locks == nil:
		return nil, nil
	case len(may) == 0:
		return nil, errors.New("name at least one right: see, take, ask, end or voters")
	case locks == nil:
		locks = []string{"*"}
	case len(locks) == 0:
		return nil, errors.New("name at least one lock, or * for all locks")
	}
	r := new(Rights)
	for _, word := range may {
		do, err := ParseAction(word)
		if err != nil {
			return nil, err
		}
		r.may |= do
	}
	for _, typed := range locks {
		lock, err := ParsePattern(typed)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(r.locks, lock) {
			r.locks = append(r.locks, lock)
		}
	}
	if r.may&Voters != 0 && !r.AllowAll(Voters) {
		return nil, errors.New(`the voters belong to all locks, so the right "voters" cannot be limited to some`)
	}
	if r.text = (url.Values{"may": r.May(), "locks": r.Locks()}).Encode(); len(r.text) > membership.MaxRights {
		return nil, fmt.Errorf("the rights take %d bytes, and a credential has room for %d: name fewer locks, or their prefix followed by *", len(r.text), membership.MaxRights)
	}
	return r, nil
}

// OrDefault returns the words for what a new credential may do. For nil, these are take and ask.
func OrDefault(may []string) []string {
	if may == nil {
		return []string{"take", "ask"}
	}
	return may
}

// Encode returns the rights as the query of a URL, as in "locks=bill-%2A&may=take". For nil it
// returns "".
func (r *Rights) Encode() string {
	if r == nil {
		return ""
	}
	return r.text
}

// Decode is the inverse of Encode. Any other text allows nothing, because it may come from a
// later release, with limits that this one would overlook.
func Decode(text string) *Rights {
	if text == "" {
		return nil
	}
	query, _ := url.ParseQuery(text) // What it skips is missing from the encoding.
	r, err := New(query["may"], query["locks"])
	if err != nil || r.Encode() != text {
		return &Rights{text: text}
	}
	return r
}

// May returns the words for the actions. It leaves out "see" if another word includes that.
func (r *Rights) May() []string {
	if r.may == See {
		return See.words()
	}
	return (r.may &^ See).words()
}

// Locks returns the names and patterns of the locks.
func (r *Rights) Locks() (locks []string) {
	for _, lock := range r.locks {
		locks = append(locks, lock.String())
	}
	return locks
}

// String returns the rights for people, as in "take, ask on bill-*, invoices".
func (r *Rights) String() string {
	switch {
	case r == nil:
		return "unlimited"
	case r.may == 0:
		return "unknown to this release"
	case r.AllowAll(See):
		return strings.Join(r.May(), ", ") + " on all locks"
	}
	return strings.Join(r.May(), ", ") + " on " + strings.Join(r.Locks(), ", ")
}

// Allow reports whether the rights include an action on a lock.
func (r *Rights) Allow(do Action, lock string) bool { return r.allow(do, Pattern{Text: lock}) }

// AllowAll reports whether the rights include an action on every lock.
func (r *Rights) AllowAll(do Action) bool { return r.allow(do, All()) }

// AllowAny reports whether the rights include anything.
func (r *Rights) AllowAny() bool { return r == nil || r.may != 0 }

func (r *Rights) allow(do Action, lock Pattern) bool {
	return r == nil || r.may&do == do && lock.Within(r.locks)
}
