package rights

import (
	"fmt"
	"slices"
	"strings"

	"github.com/conchlock/conch/internal/text/words"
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

// Words are the actions as people write them, the first one first.
var Words = [...]string{"see", "take", "ask", "end", "voters"}

// ParseAction returns what a word allows. Its letter case does not matter.
func ParseAction(word string) (Action, error) {
	if i := slices.Index(Words[:], strings.ToLower(word)); i >= 0 {
		return 1<<i | See, nil
	}
	if near := words.Nearest(word, Words[:]); near != "" {
		return 0, fmt.Errorf("there is no word %q; did you mean %q?", word, near)
	}
	return 0, fmt.Errorf("there is no word %q; use see, take, ask, end and voters", word)
}

// String returns the words for a set of actions.
func (a Action) String() string { return strings.Join(a.words(), ", ") }

func (a Action) words() (list []string) {
	for i, word := range Words {
		if a&(1<<i) != 0 {
			list = append(list, word)
		}
	}
	return list
}
