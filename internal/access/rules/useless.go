package rules

import (
	"slices"
	"strings"

	"github.com/conchlock/conch/internal/access/rights"
)

// idle returns the lines of the rules that change nothing, because others allow all that
// they do. Of two rules that say the same it is the later one.
func (s *Set) idle() (lines []int) {
	x := newIndex(s.rules)
	for i, r := range slices.Backward(s.rules) {
		x.may[i] = 0
		if len(r.who) > 0 && x.includes(r) {
			lines = append(lines, r.line)
		} else {
			x.may[i] = r.may
		}
	}
	slices.Reverse(lines)
	return lines
}

// index finds rules by what they name, so that long lists are not searched for each pair of a
// name and a lock. A rule is known by its position in the set.
type index struct {
	byWho  map[string][]int
	byLock map[rights.Pattern][]int
	may    []Action // It is 0 for a rule that is left out.
}

func newIndex(rules []rule) *index {
	x := &index{byWho: make(map[string][]int), byLock: make(map[rights.Pattern][]int)}
	for i, r := range rules {
		for _, who := range r.who {
			x.byWho[who] = append(x.byWho[who], i)
		}
		for _, lock := range r.locks {
			x.byLock[lock] = append(x.byLock[lock], i)
		}
		x.may = append(x.may, r.may)
	}
	return x
}

// includes reports whether the rules of the index allow all that r does.
func (x *index) includes(r rule) bool {
	for _, lock := range r.locks {
		on := x.on(lock)
		var everybody Action
		for _, i := range x.byWho[anyone] {
			everybody |= on[i]
		}
		for _, who := range r.who {
			may := everybody
			for _, i := range x.byWho[who] {
				may |= on[i]
			}
			if may&r.may != r.may {
				return false
			}
		}
	}
	return true
}

// on returns what each rule allows with all the locks of a pattern.
func (x *index) on(lock rights.Pattern) []Action {
	on := make([]Action, len(x.may))
	covered := func(by rights.Pattern) {
		for _, i := range x.byLock[by] {
			on[i] = x.may[i]
		}
	}
	covered(lock)
	for n := range len(lock.Text) + 1 {
		covered(rights.Pattern{Text: lock.Text[:n], Prefix: true})
	}
	return on
}

// Proofs are the ways in which a peer lets programs prove who they are.
type Proofs struct {
	Socket       bool // The kernel names users and groups at a Unix socket.
	Certificates bool // It serves programs over TLS.
}

// unprovable returns why nobody can prove to have a name, or "" if somebody can.
func (p Proofs) unprovable(who string) string {
	switch kind, _, _ := strings.Cut(who, ":"); {
	case !p.Socket && (kind == kindUser || kind == kindGroup):
		return "users and groups are known only at a Unix socket, and this peer has none"
	case !p.Certificates && (kind == kindProgram || kind == kindPeer):
		return "programs and peers are known by their certificates, which needs tls-cert, and serve or admin"
	}
	return ""
}
