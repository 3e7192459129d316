// Package labelparts takes the default label of a holder apart, and joins any label with its machine.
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

// MaxHost is the longest name of a machine that is shown, in bytes. Linux has the same limit.
const MaxHost = 64

// HostOf returns the machine of a caller: the one that it has named or, failing that, the one in its
// default label. It returns "" if the caller has said neither.
func HostOf(label, named string) string {
	// A view can have thousands of labels, and matching the whole form is slow.
	if named != "" || !strings.Contains(label, " (process") {
		return named
	}

	// The label of a reservation begins with its owner, which can be any text.
	parts := strings.Split(label, " from ")
	by, _ := Of(parts[len(parts)-1])

	// A user's own label can end like a default one, as in "refund for bob@example.org (process 17)".
	isDefault := by.Who == by.User+"@"+by.Host && by.Program != ""
	if !isDefault || len(by.Host) > MaxHost {
		return ""
	}
	return by.Host
}

// On names a caller and its machine, as in "request 17 on web1". Either may be empty. It leaves out the
// machine if the label is that name, or already has it after an @.
func On(label, host string) string {
	isInLabel := strings.Contains(label+" ", "@"+host+" ") || strings.Contains(label, "@"+host+",")
	switch {
	case host == "", label == host, isInLabel:
		return label
	case label == "":
		return "a client on " + host
	}
	return label + " on " + host
}
