package metrics

import (
	"iter"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// familyMin is how many labels a family must have before one label replaces them.
const familyMin = 20

// labels says under which label each lock is counted: its own, that of its family, or Other. A family
// is a set of locks such as "customer/7" and "customer/8", and is folded into the label "customer/*"
// only when the labels run out. Metrics.mu guards all fields.
type labels struct {
	locks    map[string]*lock // those with a label of their own, by name
	families map[string]*lock // the folded families, by prefix
	others   *lock            // nil until there are some

	// foldable counts, by prefix, the labels that a fold would free. The peer waits while an event is
	// counted, so an event must not search all labels.
	foldable map[string]int
}

// lock has what is counted under one label.
type lock struct {
	label  string
	pinned bool // No fold takes this label away.

	wait, hold, handoff prometheus.Observer
	gaveUp, lost        prometheus.Counter
	letGo, resumed      prometheus.Counter
}

// familyOf returns the prefix of the one family that a name belongs to. The prefix ends before the
// first segment that looks like an ID, so no part of an ID or a date can start a further family.
// The name's first segment never counts as an ID. A fixed name such as "shop/report" has no family.
func familyOf(name string) (prefix string, ok bool) {
	end := 0
	for segment := range segments(name) {
		if end > 0 && isID(segment) {
			return name[:end], true
		}
		end += len(segment) + 1
	}
	return "", false
}

// segments yields the parts of a name between its separators, including empty ones.
func segments(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for {
			end := strings.IndexAny(name, "/:-_.")
			if end < 0 {
				yield(name)
				return
			}
			if !yield(name[:end]) {
				return
			}
			name = name[end+1:]
		}
	}
}

// isID reports whether a segment has a digit, or is a long hexadecimal number without one. One random
// UUID in 2,500 begins with eight letters, and those would slowly use up the labels.
func isID(segment string) bool {
	hasDigit := strings.ContainsAny(segment, "0123456789")
	isLongHex := len(segment) >= 8 && strings.TrimLeft(segment, "abcdefABCDEF") == ""
	return hasDigit || isLongHex
}

// lock returns what counts for a lock.
func (m *Metrics) lock(name string) *lock {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.assign(name)
}

// pin is like lock, but also keeps the lock's own label out of all folds. A loss needs that: its
// series must last until Prometheus has seen it.
func (m *Metrics) pin(name string) *lock {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := m.assign(name)
	if m.locks[name] == l && !l.pinned {
		l.pinned = true
		m.countFoldable(name, -1)
	}
	return l
}

// assign returns what counts for a lock, and finds a label for it if it has none. m.mu is held.
func (m *Metrics) assign(name string) *lock {
	if l := m.locks[name]; l != nil {
		return l
	}
	prefix, hasFamily := familyOf(name)
	if hasFamily && m.families[prefix] != nil {
		return m.families[prefix]
	}

	if len(m.locks)+len(m.families) < m.limit && name != Other {
		m.locks[name] = m.newLock(name)
		m.countFoldable(name, +1)
		return m.locks[name]
	}

	if hasFamily && m.foldable[prefix] >= familyMin {
		return m.fold(prefix)
	}
	if m.others == nil {
		m.others = m.newLock(Other)
	}
	return m.others
}

// countFoldable changes the count of a name's family, if it has one.
func (s *labels) countFoldable(name string, change int) {
	prefix, hasFamily := familyOf(name)
	if !hasFamily {
		return
	}

	s.foldable[prefix] += change
	if s.foldable[prefix] == 0 {
		delete(s.foldable, prefix)
	}
}

// fold frees the labels of a family's locks, and returns what counts for all of them from now on.
// m.mu is held.
func (m *Metrics) fold(prefix string) *lock {
	for name, l := range m.locks {
		family, _ := familyOf(name)
		if family == prefix && !l.pinned {
			delete(m.locks, name)
			m.countFoldable(name, -1)
			m.deleteSeries(name)
		}
	}
	m.families[prefix] = m.newLock(prefix + "*")
	return m.families[prefix]
}

// newLock makes all series of a label at once, so that the first loss is an increase from 0.
func (m *Metrics) newLock(label string) *lock {
	return &lock{
		label: label,
		wait:  m.wait.WithLabelValues(label), hold: m.hold.WithLabelValues(label), handoff: m.handoff.WithLabelValues(label),
		gaveUp: m.gaveUp.WithLabelValues(label), lost: m.lost.WithLabelValues(label),
		letGo: m.letGo.WithLabelValues(label), resumed: m.resumed.WithLabelValues(label),
	}
}

// deleteSeries undoes newLock for a lock of a family. Such a lock shares its series with no family,
// because a family's label has no ID. m.mu is held.
func (m *Metrics) deleteSeries(name string) {
	for _, vec := range []*prometheus.HistogramVec{m.wait, m.hold, m.handoff} {
		vec.DeleteLabelValues(name)
	}
	for _, vec := range []*prometheus.CounterVec{m.gaveUp, m.lost, m.letGo, m.resumed} {
		vec.DeleteLabelValues(name)
	}
}

// labelsInUse lists the labels of locks, of families and of the others. One may be listed twice.
func (m *Metrics) labelsInUse() (list []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name := range m.locks {
		list = append(list, name)
	}
	for _, family := range m.families {
		list = append(list, family.label)
	}
	if m.others != nil {
		list = append(list, Other)
	}
	return list
}
