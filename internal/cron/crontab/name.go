package crontab

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/internal/text/lockname"
)

const (
	digits    = "0123456789"
	wordChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_" + digits
	// maxName is the maximum length of a crontab's name, and also that of a user's on Linux.
	maxName = 32
)

// CheckName returns an error unless a crontab can have a name.
func CheckName(name string) error {
	if len(name) > maxName || !isName(name, ".-") {
		return fmt.Errorf("%.60q is not a name for a crontab: use up to %d ASCII letters, digits, dots, hyphens and underscores, such as shop", name, maxName)
	}
	return nil
}

// isName reports whether a text has one of wordChars, followed by any of those and of punctuation.
func isName(text, punctuation string) bool {
	return text != "" && strings.Contains(wordChars, text[:1]) && strings.TrimLeft(text, wordChars+punctuation) == ""
}

// fullName returns the lock for a name in a comment. Only a leading slash avoids the crontab's prefix.
func (f *File) fullName(given string) string {
	name, outside := strings.CutPrefix(given, "/")
	if !outside {
		name = f.Name + "/" + strings.TrimPrefix(given, f.Name+"/")
	}
	return lockname.Normal(name)
}

// checkJobName returns an error unless a further job can have a full name.
func (f *File) checkJobName(name string) error {
	if _, err := algo.LockName(name); err != nil {
		return fmt.Errorf("%w: choose another name", err)
	}
	if crontab, _, _ := strings.Cut(name, "/"); name == cronname.Lock(crontab) || name == cronname.Check(crontab) {
		return fmt.Errorf("conch cron itself uses the name %s: choose another", name)
	}
	if other := f.Find(name); other != nil {
		return fmt.Errorf("the job in line %d already has the name %s: give each job its own", other.Line, name)
	}
	return nil
}

// unusedName adds a number to a generated name that is taken, because cron runs both of two equal lines.
func (p *parser) unusedName(generated string) string {
	name := generated
	for p.file.Find(name) != nil {
		p.repeats[generated]++
		name = fmt.Sprintf("%s-%d", generated, 1+p.repeats[generated])
	}
	return name
}

// generatedName returns the name of a line that has none. It shows the command's program, but only
// a checksum of the arguments, which may be passwords.
//
// A job's history and pause are stored under this name, so the result must never change for any line.
func generatedName(expression, command string) string {
	return strings.TrimLeft(program(command)+"-"+checksum(expression+" "+withoutReleases(command)), "-")
}

// withoutReleases drops the number from paths such as /srv/releases/20270101, which each deployment changes.
func withoutReleases(command string) string {
	parts := strings.Split(command, "/releases")
	for i, part := range parts[1:] {
		if number, ok := strings.CutPrefix(part, "/"); ok && strings.IndexAny(number, digits) == 0 {
			parts[1+i] = strings.TrimLeft(number, digits)
		}
	}
	return strings.Join(parts, "/releases")
}

func checksum(text string) string { return fmt.Sprintf("%.3x", sha256.Sum256([]byte(text))) }
