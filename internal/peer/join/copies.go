package join

import (
	"slices"

	"github.com/conchlock/conch/algo"
)

// This file keeps a member from following copies of other members.
//
// A member without a majority asks those who call from new addresses for their version, because it may
// have missed their move. But copies that an operator has confirmed elsewhere have later versions, too. So
// each such call is checked: if another process has the caller's key at its recorded address, the caller is a copy.

// maxCopies is how many copies a member remembers.
const maxCopies = 64

// knownCopy is a machine that has called with a member's key while that member answered elsewhere.
type knownCopy struct {
	Key  algo.Key `json:"key"`
	Addr string   `json:"addr"`
}

// isCopy reports whether the machine with a member's key and address was seen to be a copy.
func (k keys) isCopy(m algo.Member) bool { return slices.Contains(k.Copies, knownCopy{m.Key, m.Addr}) }

// trustsCallers reports whether callers may tell the member of versions and confirmed addresses. None may
// while a copy is known, because copies come in groups, and those whose originals are down look like moves.
func (m *Member) trustsCallers() bool { return len(m.ownKeys().Copies) == 0 }

// askSome checks the new calls, and returns the replies of some members, and of callers if they are trusted.
func (m *Member) askSome(c algo.Configuration, members, callers []algo.Member) []reply {
	calls := slices.DeleteFunc(m.places.takeUnchecked(c), func(r relocation) bool { return m.ownKeys().isCopy(r.member()) })
	originals := make([]algo.Member, len(calls))
	for i, call := range calls {
		originals[i], _ = c.Member(call.Name)
	}
	all := m.askAll(m.ctx, slices.Concat(originals, callers, members))
	for i, call := range calls {
		if all[i].Version > 0 && !m.answersAt(call, all[i].Process) {
			m.noteCopy(call)
		}
	}
	replies := all[len(calls):]
	if !m.trustsCallers() {
		replies = replies[len(callers):]
	}
	return slices.DeleteFunc(replies, func(r reply) bool { return r.Version == 0 })
}

// answersAt reports whether a process also answers at the address of a call, as on a machine with two addresses.
func (m *Member) answersAt(call relocation, process uint64) bool {
	r, ok := m.ask(m.ctx, call.To, hasKey(call.Key))
	return ok && process != 0 && r.Process == process
}

func (m *Member) noteCopy(call relocation) {
	m.save(func(k *keys) {
		latest := k.Copies[max(0, len(k.Copies)+1-maxCopies):]
		k.Copies = append(slices.Clip(latest), knownCopy{call.Key, call.To})
	})
}

// forgetCopies drops the copies whose key has ended, or whose address the cluster has recorded after all.
func (m *Member) forgetCopies(c algo.Configuration) {
	obsolete := func(known knownCopy) bool {
		return !slices.ContainsFunc(c.Members, func(o algo.Member) bool { return o.Key == known.Key && o.Addr != known.Addr })
	}
	if slices.ContainsFunc(m.ownKeys().Copies, obsolete) {
		m.save(func(k *keys) { k.Copies = slices.DeleteFunc(slices.Clone(k.Copies), obsolete) })
	}
}
