package mail

import (
	"bytes"
	"fmt"
	"io"
	"mime"
	netmail "net/mail"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/conchlock/conch/internal/cron/crontab"
)

func testJob() *crontab.Job {
	return &crontab.Job{
		Name: "shop/backup", Command: "./backup >/dev/null",
		Mail: crontab.Mail{To: "ops@example.org, root", ContentType: "text/plain; charset=UTF-8", Encoding: "8bit"},
	}
}

func compose(j *crontab.Job, lines ...string) []byte {
	var body Body
	for _, line := range lines {
		body.Add(line)
	}
	return Compose(j, "shop@web1", &body)
}

// parse reads a mail as a mail server does, and demands that no line is too long for one.
func parse(t *testing.T, mail []byte) (netmail.Header, string) {
	t.Helper()
	for line := range bytes.SplitSeq(mail, []byte("\n")) {
		if len(line) > 998 {
			t.Errorf("a line has %d bytes: %.40q", len(line), line)
		}
	}
	m, err := netmail.ReadMessage(bytes.NewReader(mail))
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(m.Body)
	if err != nil {
		t.Fatal(err)
	}
	return m.Header, string(body)
}

func TestCompose(t *testing.T) {
	const want = `From: root (Cron Daemon)
To: ops@example.org, root
Subject: Cron <shop@web1> ./backup >/dev/null
MIME-Version: 1.0
Content-Type: text/plain; charset=UTF-8
Content-Transfer-Encoding: 8bit
Auto-Submitted: auto-generated
X-Conch-Job: shop/backup

Bcc: x

.
Grüße
`
	if got := compose(testJob(), "Bcc: x", "", ".", "Grüße"); string(got) != want {
		t.Errorf("the mail is:\n%s", got)
	}
}

func TestNoTextBecomesAHeader(t *testing.T) {
	for _, text := range []string{"a\nBcc: x", "a\rBcc: x", "a\r\n\r\nb", "Grüße", "a ?= =? b", strings.Repeat("€", maxCommand)} {
		j := testJob()
		j.Name, j.Command = text, text
		j.Mail = crontab.Mail{To: text, From: text, ContentType: text, Encoding: text}
		mail := compose(j, "output")

		header, body := parse(t, mail)
		if len(header) != 8 || body != "output\n" || bytes.ContainsRune(mail, '\r') {
			t.Errorf("with %q, the mail is:\n%s", text, mail)
		}
		subject, err := new(mime.WordDecoder).DecodeHeader(header.Get("Subject"))
		if err != nil || subject != "Cron <shop@web1> "+text {
			t.Errorf("with %q, the subject is %q, %v", text, subject, err)
		}
	}
}

func TestLongHeadersFit(t *testing.T) {
	j := testJob()
	j.Command, j.Mail.To = strings.Repeat("x", 64<<10), strings.Repeat("ops@example.org, ", 99)+"last@example.org"
	header, _ := parse(t, compose(j, "output"))
	if to, err := header.AddressList("To"); err != nil || len(to) != 100 {
		t.Errorf("the mail has %d recipients: %v", len(to), err)
	}
}

func TestLongLinesBreakBetweenCharacters(t *testing.T) {
	for _, unit := range []string{"x", "€", "x😀", "\xff"} {
		line := strings.Repeat(unit, 3000)
		_, body := parse(t, compose(testJob(), line))
		if strings.ReplaceAll(body, "\n", "") != line || utf8.ValidString(body) != utf8.ValidString(line) {
			t.Errorf("a line of %q is damaged", unit)
		}
	}
}

func TestLongOutputKeepsBothEnds(t *testing.T) {
	const width = 64
	for _, size := range []int{2 * keptEnd, 2*keptEnd + width, 10 * keptEnd} {
		var body Body
		var all strings.Builder
		for i := range size / width {
			line := fmt.Sprintf("%0*d", width-1, i)
			body.Add(line)
			all.WriteString(line + "\n")
		}
		if kept := len(body.head) + len(body.tail); kept > 3*keptEnd {
			t.Errorf("of %d bytes, %d are in memory", size, kept)
		}

		want := all.String()
		if omitted := size - 2*keptEnd; omitted > 0 {
			want = fmt.Sprintf("%s[conch: %d bytes are left out here; see the log of conch cron]\n%s", want[:keptEnd], omitted, want[size-keptEnd:])
		}
		if _, got := parse(t, Compose(testJob(), "shop@web1", &body)); got != want {
			t.Errorf("of %d bytes, the mail has %d, want %d", size, len(got), len(want))
		}
	}
}
