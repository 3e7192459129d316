package membership

import "github.com/conchlock/conch/algo"

// answers reports whether this peer takes part in the choice of a version.
func (m *Machine) answers(version uint64) bool {
	c := m.record.Configuration
	switch {
	case version != c.Version+1:
		return false // One of the two peers is about to hear of a later version.
	case !m.managed || !c.HasVote(m.self, m.record.ID):
		return false // rule A6
	default:
		return m.settled // rule A3
	}
}

// admits promises to take part in no lower ballot, or rejects this one for a higher (rule A2).
func (m *Machine) admits(from algo.PeerName, version uint64, ballot algo.Stamp) bool {
	if !m.answers(version) {
		return false
	}
	m.round = max(m.round, ballot.Time)
	if ballot.Compare(m.record.Promised) < 0 {
		m.send(from, Reject{Version: version, Ballot: m.record.Promised})
		return false
	}
	m.record.Promised = ballot
	return true
}

func (m *Machine) receivePrepare(from algo.PeerName, p Prepare, highest algo.Token) {
	if m.admits(from, p.Version, p.Ballot) {
		m.keep()
		m.send(from, Promise{Version: p.Version, Ballot: p.Ballot, Highest: highest, Accepted: m.record.Accepted, Value: m.record.Value})
	}
}

func (m *Machine) receiveAccept(from algo.PeerName, a Accept) {
	if follows(m.record.Configuration, a.Value) == nil && m.admits(from, a.Value.Version, a.Ballot) {
		m.record.Accepted, m.record.Value = a.Ballot, &a.Value
		m.keep()
		m.send(from, Accepted{Version: a.Value.Version, Ballot: a.Ballot})
	}
}
