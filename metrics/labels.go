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

// prefixes returns the prefixes of the families that a name belongs to, the longest first. A prefix
// ends in a separator, and a digit follows somewhere, as in an ID. So a fixed name such as
// "shop/report" belongs to no family.
func prefixes(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		hasDigit := false
		for i := len(name) - 1; i >= 0; i-- {
			switch name[i] {
			case '0', '1', '2', '3', '4', '5', '6', '7', '8', '9':
				hasDigit = true
			case '/', ':', '-', '_', '.':
				if hasDigit && !yield(name[:i+1]) {
					return
				}
			}
		}
	}
}

// belongs reports whether a name belongs to the family with that prefix.
func belongs(name, prefix string) bool {
	for p := range prefixes(name) {
		if p == prefix {
			return true
		}
	}
	return false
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
	for prefix := range prefixes(name) {
		if family := m.families[prefix]; family != nil {
			return family
		}
	}

	if len(m.locks)+len(m.families) < m.limit && name != Other {
		m.locks[name] = m.newLock(name)
		m.countFoldable(name, +1)
		return m.locks[name]
	}

	for prefix := range prefixes(name) {
		if m.foldable[prefix] >= familyMin {
			return m.fold(prefix)
		}
	}
	if m.others == nil {
		m.others = m.newLock(Other)
	}
	return m.others
}

// countFoldable changes the count of each family that a name belongs to.
func (s *labels) countFoldable(name string, change int) {
	for prefix := range prefixes(name) {
		s.foldable[prefix] += change
		if s.foldable[prefix] == 0 {
			delete(s.foldable, prefix)
		}
	}
}

// fold frees the labels of a family's locks, and returns what counts for all of them from now on.
// m.mu is held.
func (m *Metrics) fold(prefix string) *lock {
	for name, l := range m.locks {
		if !l.pinned && belongs(name, prefix) {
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

// deleteSeries undoes newLock for a lock, unless its name is also the label of a family, which then
// shares these series. m.mu is held.
func (m *Metrics) deleteSeries(name string) {
	prefix, hasStar := strings.CutSuffix(name, "*")
	if hasStar && m.families[prefix] != nil {
		return
	}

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
