package audit

// Access is a change of notes or job records from outside their holders, or a backup of them.
type Access struct {
	Lock      string   `json:"lock,omitempty"`
	Locks     []string `json:"locks,omitempty"`      // of a restore
	After     string   `json:"after,omitempty"`      // the lock after which a backup goes on
	Prefix    *string  `json:"prefix,omitempty"`     // of the locks that are pruned; empty for all
	OlderThan string   `json:"older_than,omitempty"` // of the jobs that are pruned
	Count     int      `json:"count,omitempty"`      // of the locks that are pruned
	Key       string   `json:"key,omitempty"`
	Token     uint64   `json:"token,omitempty"` // of the hold, or of the backup that is restored
	By        string   `json:"by"`
	Identity  string   `json:"identity,omitempty"` // who By has proven to be
	Reason    string   `json:"reason,omitempty"`
}

// Access records that an access was asked for. It never records a note.
//
// If the file cannot be written, the entry is only in the logger, as an error. Notes are stored by a
// majority, so one full disk must not stop a job from saving its progress, or prevent a backup.
func (l *Log) Access(what string, a Access) {
	attrs := []any{"lock", a.Lock, "locks", len(a.Locks), "key", a.Key, "token", a.Token, "by", a.By, "identity", a.Identity, "reason", a.Reason}
	if a.Prefix != nil {
		attrs = append(attrs, "prefix", *a.Prefix, "older_than", a.OlderThan, "count", a.Count)
	}
	err := l.write(struct {
		entry
		Access
	}{l.entry(what + " asked for"), a})
	if err != nil {
		l.logger.Error(what+" was asked for, but is missing from the audit log", append(attrs, "error", err)...)
		return
	}
	l.logger.Info(what+" was asked for", attrs...)
}
