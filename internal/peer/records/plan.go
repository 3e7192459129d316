package records

// Voters count some overhead for each lock. A backup that is larger than roomy with it may have come from
// a store whose jobs had grown into the headroom.
const (
	overhead = 100
	roomy    = 60 << 20
)

// plan says in which order the memos of a checked backup are restored. Only jobs that have a record can
// use the headroom of a store. So a large backup begins with a seed of each record, and lets these grow
// after all other memos are in place. Each list is sorted.
func (b Backup) plan() (seeds []Saved, rounds [][]Saved) {
	size := 0
	for _, s := range b.Memos {
		size += overhead + len(s.Lock) + len(s.Text)
	}
	if size <= roomy {
		return nil, [][]Saved{b.Memos}
	}
	var others, grown []Saved
	for _, s := range b.Memos {
		if text := s.seed(); text != "" {
			seeds, grown = append(seeds, Saved{s.Lock, text}), append(grown, s)
		} else {
			others = append(others, s)
		}
	}
	return seeds, [][]Saved{others, grown}
}

// seed returns the text of the memo's seed, or "" if it has none.
func (s Saved) seed() string {
	m, err := s.decode()
	if err != nil {
		return ""
	}
	if m = m.Seed(); m == nil {
		return ""
	}
	encoded, _ := m.Encode() // It is a part of what was decoded.
	return string(encoded)
}
