package algo

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/conchlock/conch/internal/text/lockname"
)

// PeerName is the name of a peer. It must match [a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?
type PeerName string

// Check returns an error that says what is wrong with the name, or nil if it is valid.
func (p PeerName) Check() error {
	if len(p) == 0 {
		return fmt.Errorf("a peer needs a name")
	}
	if len(p) > 63 {
		return fmt.Errorf("peer name %.20q... has %d characters, at most 63 are allowed", p, len(p))
	}
	for i := 0; i < len(p); i++ {
		c := p[i]
		alnum := 'a' <= c && c <= 'z' || '0' <= c && c <= '9'
		if inner := i > 0 && i < len(p)-1; alnum || inner && (c == '.' || c == '-') {
			continue
		}
		return fmt.Errorf("peer name %q: use lower-case letters and digits, and dots or dashes between them", p)
	}
	return nil
}

// MaxLockName is the maximum length of a lock name, in bytes.
const MaxLockName = lockname.MaxLen

// CheckLock returns an error if name is not a valid lock name, which is 1 to
// MaxLockName bytes of printable UTF-8.
func CheckLock(name string) error {
	if name == "" {
		return fmt.Errorf("a lock needs a name")
	}
	return CheckText("lock name", name)
}

// LockName returns the normalized spelling of a lock name, or an error if the name is
// invalid. Names that look alike but are encoded differently have the same normalized
// spelling. Every lock name that comes from a program or a person goes through
// LockName. Messages between peers carry the result, which is used unchanged.
//
// Unlike [CheckLock], it also refuses characters that are newer than Unicode 15.0. A peer
// that was built with an older Go cannot print them, and would drop its link to the sender.
func LockName(typed string) (string, error) {
	name := lockname.Normal(typed)
	if err := CheckLock(name); err != nil {
		return name, err
	}
	return name, lockname.CheckCharacters("lock name", name)
}

// CheckText returns an error if text, such as a label, is longer than MaxLockName bytes
// or is not printable UTF-8. The error calls the text by the name given in what.
func CheckText(what, text string) error {
	switch {
	case len(text) > MaxLockName:
		return fmt.Errorf("%s %.20q... has %d bytes, at most %d are allowed", what, text, len(text), MaxLockName)
	case !utf8.ValidString(text):
		return fmt.Errorf("%s %q is not valid UTF-8", what, text)
	}
	for _, r := range text {
		if !unicode.IsPrint(r) {
			return fmt.Errorf("%s %q has a character that cannot be printed, %U", what, text, r)
		}
	}
	return nil
}

// JoinNames returns names for people to read, as in "a, b, c".
func JoinNames(names []PeerName) string {
	words := make([]string, len(names))
	for i, name := range names {
		words[i] = string(name)
	}
	return strings.Join(words, ", ")
}
