package cronname

import "strings"

// Host returns the runner's machine.
func (r Runner) Host() string { return r.Who[strings.LastIndexByte(r.Who, '@')+1:] }

// Condition returns what the runner has, such as "version 1a2b3c" or "an unusable file and a wrong clock".
func (r Runner) Condition() string {
	text := versionPrefix + r.Version
	if r.Version == "" {
		text = unusableFile
	}
	if r.WrongClock {
		text += " and a wrong clock"
	}
	return text
}

// DescribeWaiter returns the label of a waiter for people. It changes only the label of a runner. A standby
// asks for the lock again after each change of its file, so its label has the version that it uses.
func DescribeWaiter(label string) string {
	r, isRunner := ParseLabel(label)
	if !isRunner {
		return label
	}
	return r.Who + " with " + r.Condition()
}

// DescribeHolder returns the label of a holder for people. It changes only the label of a runner. The active
// runner keeps its label when its file changes, so the version comes from the note that this hold has left.
// Without that note, the result has no version.
func DescribeHolder(lock, label, note string) string {
	r, isRunner := ParseLabel(label)
	n, hasNote := ParseNote(lock, []byte(note))
	if !isRunner || !hasNote {
		return r.Who
	}
	return r.Who + " with " + versionPrefix + n.Version
}
