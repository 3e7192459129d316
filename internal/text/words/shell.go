package words

import (
	"path/filepath"
	"strconv"
	"strings"
	"unicode"
)

// ForShell joins words into a command line that a shell splits in the same way. It quotes only the
// words that need it, so a path stays as it is for the shells of Windows, too.
func ForShell(words ...string) string {
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsNumber(r) && r != filepath.Separator && !strings.ContainsRune("_@%+=:,./-", r)
	}
	quoted := make([]string, len(words))
	for i, word := range words {
		if word == "" || strings.ContainsFunc(word, special) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		quoted[i] = word
	}
	return strings.Join(quoted, " ")
}

// LockForShell is ForShell for the name of a lock. A name that looks like a flag gets a leading space,
// which names the same lock. The usual "--" would not work for conch lock, where it starts the command.
func LockForShell(name string) string {
	if strings.HasPrefix(name, "-") {
		name = " " + name
	}
	return ForShell(name)
}

// ForceUnlock returns the command that ends one hold, and never a later one. If the token is 0, the
// reader has to fill it in.
func ForceUnlock(lock string, token uint64, reason string) string {
	number := "TOKEN"
	if token != 0 {
		number = strconv.FormatUint(token, 10)
	}
	return unlockCommand + LockForShell(lock) + " --force --token " + number + " --reason " + ForShell(reason)
}

const unlockCommand = "conch unlock "

// IsForceUnlock reports whether a command is from ForceUnlock.
func IsForceUnlock(command string) bool { return strings.HasPrefix(command, unlockCommand) }
