// Package labelparts takes the default label of a holder apart.
package labelparts

import (
	"regexp"
	"strings"
)

// Parts are those of a label such as "nightly from deploy@web1 (process 4711, worker)".
type Parts struct {
	Who        string // everything before the bracket, with any owner
	User, Host string
	Process    string // its ID, which may lack digits unless the label is Whole
	Program    string // empty if the label names none
	Whole      bool   // Records cut long labels. If this is false, Program may lack its end.
}

var form = regexp.MustCompile(`^(.*?(\S*)@([^\s@]+)) \(process(?: (\d*)(?:, ?(.*?))?\)?)?$`)

// Of returns the parts of a default label. It returns the zero value and false for any other label.
func Of(label string) (Parts, bool) {
	m := form.FindStringSubmatch(label)
	if m == nil {
		return Parts{}, false
	}
	return Parts{Who: m[1], User: m[2], Host: m[3], Process: m[4], Program: m[5], Whole: strings.HasSuffix(label, ")")}, true
}

// MayName reports whether the label names a program, as far as the label has been kept.
func (p Parts) MayName(program string) bool {
	return p.Program == program || !p.Whole && strings.HasPrefix(program, p.Program)
}
