// Package mail mails the output of a crontab's lines through the system's sendmail, as cron does.
// [Body] and [Compose] are pure. A [Sender] delivers in the background, so no job waits for mail.
package mail

import (
	"bytes"
	"cmp"
	"fmt"
	"mime"
	"strings"
	"unicode"

	"github.com/conchlock/conch/internal/cron/crontab"
)

const (
	// keptEnd is how much of the beginning, and of the end, of a long output is mailed at least.
	keptEnd = 512 << 10
	// maxLine keeps a line within the 998 bytes of SMTP. For one longer line, dma refuses the whole mail.
	maxLine = 990
	// maxCommand is how many characters of the command the subject has.
	maxCommand = 200
)

// A Body collects output in bounded memory. The zero value is empty.
type Body struct {
	head, tail []byte // whole lines
	omitted    int64  // bytes between them
}

// IsEmpty reports whether no line has been added.
func (b *Body) IsEmpty() bool { return len(b.head) == 0 }

// Add adds a line, given without its line break. It breaks a long line between two characters.
func (b *Body) Add(line string) {
	start := 0
	for i := range line {
		if i-start >= maxLine {
			b.addShort(line[start:i])
			start = i
		}
	}
	b.addShort(line[start:])
}

func (b *Body) addShort(line string) {
	if len(b.head) < keptEnd {
		b.head = append(append(b.head, line...), '\n')
		return
	}
	b.tail = append(append(b.tail, line...), '\n')
	if len(b.tail) > 2*keptEnd { // Trimming after each line would copy the tail each time.
		b.trim()
	}
}

// trim drops the lines of the tail that end before its last keptEnd bytes.
func (b *Body) trim() {
	excess := max(0, len(b.tail)-keptEnd)
	cut := bytes.LastIndexByte(b.tail[:excess], '\n') + 1
	b.omitted += int64(cut)
	b.tail = append(b.tail[:0], b.tail[cut:]...)
}

// Compose returns the mail with a job's output, for sendmail -t. The job has run as who, which is user@host.
// The headers are those of Debian's cron, except for the job's variables, which often have secrets.
func Compose(j *crontab.Job, who string, body *Body) []byte {
	var mail bytes.Buffer
	for _, header := range [][2]string{
		{"From", oneLine(cmp.Or(j.Mail.From, "root (Cron Daemon)"))},
		{"To", foldAddresses(oneLine(j.Mail.To))},
		{"Subject", encode(fmt.Sprintf("Cron <%s> %.*s", who, maxCommand, j.Command))},
		{"MIME-Version", "1.0"},
		{"Content-Type", oneLine(j.Mail.ContentType)},
		{"Content-Transfer-Encoding", oneLine(j.Mail.Encoding)},
		{"Auto-Submitted", "auto-generated"},
		{"X-Conch-Job", encode(j.Name)},
	} {
		fmt.Fprintf(&mail, "%s: %s\n", header[0], header[1])
	}
	mail.WriteByte('\n')

	body.trim()
	mail.Write(body.head)
	if body.omitted > 0 {
		fmt.Fprintf(&mail, "[conch: %d bytes are left out here; see the log of conch cron]\n", body.omitted)
	}
	mail.Write(body.tail)
	return mail.Bytes()
}

// oneLine replaces control characters, because some mail servers take a lone CR for the end of a header.
func oneLine(value string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, value)
}

// foldAddresses gives each address of a long list a line of its own.
func foldAddresses(list string) string {
	if len(list) <= maxLine {
		return list
	}
	return strings.ReplaceAll(list, ", ", ",\n ")
}

// encode encodes a text that is not printable ASCII, and folds it between the encoded words.
func encode(text string) string {
	encoded := mime.QEncoding.Encode("UTF-8", text)
	if encoded == text {
		return text
	}
	return strings.ReplaceAll(encoded, "?= =?", "?=\n =?")
}
