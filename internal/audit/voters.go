package audit

// Change is one step in a change of the voters, of an address or of the TTL.
type Change struct {
	Version  uint64   `json:"version"` // that the step makes
	Step     string   `json:"step"`
	Voters   []string `json:"voters"` // of that version
	TTL      string   `json:"ttl"`
	By       string   `json:"by"`
	Identity string   `json:"identity,omitempty"` // who By has proven to be
	Reason   string   `json:"reason,omitempty"`
}

// Change records, for good, that a step was asked for, or what has become of it.
func (l *Log) Change(what string, c Change) error {
	l.logger.Warn("a change of the voters was "+what, "version", c.Version, "step", c.Step, "by", c.By, "identity", c.Identity, "reason", c.Reason)
	return l.write(struct {
		entry
		Change
	}{l.entry(votersEvent + what), c})
}
