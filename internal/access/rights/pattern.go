package rights

import (
	"fmt"
	"slices"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/text/lockname"
)

// Pattern is the name of a lock, or what the names of several begin with.
type Pattern struct {
	Text   string
	Prefix bool
}

// All returns the pattern of every lock.
func All() Pattern { return Pattern{Prefix: true} }

// ParsePattern reads the name of a lock, or what names begin with and then a star.
func ParsePattern(typed string) (Pattern, error) {
	start, prefix := strings.CutSuffix(typed, "*")
	if strings.Contains(start, "*") {
		return Pattern{}, fmt.Errorf("%q: a * can only be the last character, where it stands for any ending", typed)
	}
	if !prefix {
		name := lockname.Normal(typed) // A credential may have a name that algo.LockName refuses.
		return Pattern{Text: name}, algo.CheckLock(name)
	}
	// With a letter behind it, since a blank at the end of a name would be dropped.
	const more = "x"
	if err := algo.CheckLock(lockname.Normal(start + more)); err != nil {
		return Pattern{}, fmt.Errorf("%q: no lock has a name like this: %w", typed, err)
	}
	return Pattern{strings.TrimSuffix(lockname.Normal(start+more), more), true}, nil
}

// String returns the pattern as people write it.
func (p Pattern) String() string {
	if p.Prefix {
		return p.Text + "*"
	}
	return p.Text
}

// Within reports whether one of some patterns fits each name that p fits.
func (p Pattern) Within(patterns []Pattern) bool {
	return slices.ContainsFunc(patterns, func(other Pattern) bool {
		return p == other || other.Prefix && strings.HasPrefix(p.Text, other.Text)
	})
}
