package memo

import "github.com/conchlock/conch/view"

// SetCrontab stores a declaration without judging it.
func (m *Memo) SetCrontab(c view.Crontab) { m.setCrontab(c) }
