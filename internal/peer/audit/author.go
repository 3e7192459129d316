package audit

import (
	"cmp"
	"errors"

	"github.com/conchlock/conch/algo"
)

// Author says who wants something, and why.
type Author struct {
	By, Reason string
	Identity   string // It is who By has proven to be, or empty.
}

// Check returns what is wrong with an author, or nil.
func (a Author) Check() error {
	if a.By == "" {
		return errors.New("say who wants it (by)")
	}
	return cmp.Or(algo.CheckText("by", a.By), algo.CheckText("reason", a.Reason), algo.CheckText("identity", a.Identity))
}
