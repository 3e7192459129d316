package memo

import (
	"bytes"
	"regexp"
	"strings"
	"unicode"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/secret"
)

// These limit what is kept of a failed run's output.
const (
	MaxOutput      = 2048 // bytes
	maxOutputLines = 40
)

// One of these texts introduces the quotation in the reason of a failure, and a quote ends it. Released
// views take the prefix "the command " as the sign of conch lock, and hide a reason that ends with its exit code.
const (
	commandSaid = `the command said "`
	alsoSaid    = `; it said "`
)

// KeepOutput adds the result of LastLines to the failure that the hold with this token has recorded.
// No room is reserved for output, so a full store may refuse the write.
func (m *Memo) KeepOutput(token algo.Token, lines string) {
	if a := m.kept.GetFailed(); a != nil && a.GetToken() == uint64(token) {
		a.Output = lines
		m.shrink()
	}
}

// LastLines returns the end of a program's output as printable lines. It leaves out empty lines, escape
// sequences, overwritten progress bars, Conch's own secrets, and everything up to the last binary byte.
func LastLines(output []byte) string {
	if len(output) == 0 {
		return ""
	}
	isBinary := func(r rune) bool { return r < ' ' && !strings.ContainsRune("\a\b\t\n\v\f\r\x0f\x1b", r) }
	output = output[bytes.LastIndexFunc(output, isBinary)+1:]
	escapes := regexp.MustCompile(`\x1b(\[[0-?]*[ -/]*[@-~]|\][^\a\x1b\n]*(\a|\x1b\\)|[ -/]*[0-~])`) // CSI, OSC and others
	var lines []string
	for line := range strings.Lines(string(escapes.ReplaceAll(output, nil))) {
		line = strings.TrimRightFunc(line, unicode.IsSpace)
		line = line[strings.LastIndexByte(line, '\r')+1:]
		if line = strings.TrimRight(shown(line, len(line)), " "); line != "" {
			lines = append(lines, line)
		}
	}
	text := strings.Join(lines[max(0, len(lines)-maxOutputLines):], "\n")
	return endOf(secret.Hide(text), MaxOutput, "\n")
}

// Quote returns the reason of a failure, with as much of the end of its output as the record takes. The
// argument how says what has ended the command, and is empty if the exit code says it all.
func Quote(how, lines string) string {
	const ellipsis, leastRoom = "...", 40
	before := commandSaid
	if how != "" {
		before = how + alsoSaid
	}
	room := maxError - len(before) - len(`"`)
	if room < leastRoom {
		return how
	}
	text := strings.Join(strings.Fields(lines), " ")
	if len(text) > room {
		text = ellipsis + endOf(text, room-len(ellipsis), " ")
	}
	return before + text + `"`
}

// unquoted returns the reason of a failure without the output that Quote has added.
func unquoted(reason string) string {
	if strings.HasPrefix(reason, commandSaid) {
		return "the command failed" // It is shorter than any quotation, so it needs no room.
	}
	how, _, _ := strings.Cut(reason, alsoSaid)
	return how
}

// endOf returns at most the last n bytes of a text. The result begins after a separator, if there is one
// near its beginning.
func endOf(text string, n int, separator string) string {
	if len(text) <= n {
		return text
	}
	if cut, rest, ok := strings.Cut(text[len(text)-n-1:], separator); ok && len(cut) <= n/8 {
		return rest
	}
	return strings.ToValidUTF8(text[len(text)-n:], "")
}
