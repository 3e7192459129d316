// Package secret finds invitations and credentials in text as people pass them on: in quotes, wrapped,
// quoted in a mail, or as part of a command or a message. It also keeps them out of messages.
package secret

import (
	"errors"
	"regexp"
	"strings"
	"sync"

	"github.com/conchlock/conch/internal/text/plain"
)

// Every release begins its invitations and its credentials in these ways.
const (
	Invitation = "conch-invite-"
	Credential = "conch-client-"
)

const (
	// MaxText is the most bytes that are searched for a secret.
	MaxText = 64 << 10
	// maxSecret is well above the length of a secret with the most and the longest addresses.
	maxSecret = 16 << 10
)

// These errors say why Find has no result.
var (
	ErrEmpty   = errors.New("the text is empty")
	ErrNone    = errors.New("the text has no secret of this kind")
	ErrSeveral = errors.New("the text has several different secrets")
)

// word matches the characters of secrets. A dot stands alone, because it may also end a sentence.
var word = regexp.MustCompile(`[\w-]+|\.`)

// Find returns the secret in a text that begins with a prefix. It drops all characters that no secret
// has. The secret ends with the first word after which its checksum is right, which whole reports.
// If no secret is whole, Find returns the first one with all that follows, so that its parser can
// say what is wrong.
func Find(text, prefix string, whole func(string) bool) (string, error) {
	text = string(plain.Text([]byte(text[:min(len(text), MaxText)])))
	if strings.TrimSpace(text) == "" {
		return "", ErrEmpty
	}
	words := word.FindAllString(text, -1)
	joined := strings.Join(words, "")
	endsWord, at := make([]bool, len(joined)+1), 0
	for _, w := range words {
		at += len(w)
		endsWord[at] = true
	}
	parts := strings.Split(joined, prefix)
	if len(parts) == 1 {
		if joined != "" && strings.HasPrefix(prefix, joined) {
			return joined, nil // It is cut off within its prefix.
		}
		return "", ErrNone
	}
	found, start := "", len(parts[0])
	for _, part := range parts[1:] {
		candidate := prefix + part
		for n := len(prefix); n <= min(len(candidate), maxSecret); n++ {
			if !endsWord[start+n] || !whole(candidate[:n]) {
				continue
			}
			if found != "" && found != candidate[:n] {
				return "", ErrSeveral
			}
			found = candidate[:n]
			break
		}
		start += len(candidate)
	}
	if found == "" {
		return prefix + parts[1], nil
	}
	return found, nil
}

// shown matches a secret of either kind, or enough of one to differ from the name of a file. Its lines
// may be wrapped, also after %q has escaped their ends.
var shown = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(` + Invitation + `|` + Credential + `)(?:[\w.-](?:(?:[\r\n]|\\[rn])[\s>]*)*){52,}`)
})

// unlikeHost tells a match of shown from a long host name with the same beginning. A host name has up
// to 253 bytes, 63 between two dots, and one line. A credential has a version, and then capitals.
var unlikeHost = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(Invitation + `[^.]{52}|` + Credential + `\d+\..*[A-Z]|.{254}|[\r\n\\]\W*\w`)
})

// In reports whether a text seems to contain a secret, so that it must not be shown.
func In(text string) bool { return Hide(text) != text }

// Hide shortens each secret in a message to its prefix. Many messages quote an argument or a flag's
// value, and a user may have put a secret in the wrong place.
func Hide(message string) string {
	return shown().ReplaceAllStringFunc(message, func(match string) string {
		if !unlikeHost().MatchString(match) {
			return match
		}
		return shown().ReplaceAllString(match, "$1...")
	})
}
