//go:build unix

package mail

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// standIn returns a script in place of sendmail. Its tests are not parallel, because a child that
// inherits the open file would make the script busy.
func standIn(t *testing.T, script string) (path string) {
	path = filepath.Join(t.TempDir(), "sendmail")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestSendmailGetsNoRecipientAsAnArgument(t *testing.T) {
	path := standIn(t, `{ echo "$*"; cat; } >"$0.got"`)
	for from, want := range map[string]string{"": "-i -t\nmail", "cron@example.org": "-i -t -f cron@example.org\nmail"} {
		j := testJob()
		j.Mail.From = from
		if err := Sendmail(t.Context(), path, j, []byte("mail")); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path + ".got"); err != nil || string(got) != want {
			t.Errorf("sendmail has got %q, %v; want %q", got, err, want)
		}
	}
}

func TestFailureOfSendmailIsQuoted(t *testing.T) {
	path := standIn(t, "echo 'queue is full' >&2; yes | head -n 100000; exit 75")
	err := Sendmail(t.Context(), path, testJob(), make([]byte, 1<<20))
	if err == nil {
		t.Fatal("there is no error")
	}
	if text := err.Error(); !strings.HasPrefix(text, `sendmail has failed (exit status 75), and said "queue is full\ny`) || len(text) > 3*maxAnswer {
		t.Errorf("the error is %.1000s", text)
	}
}

func TestHangingSendmailIsKilledWithItsChildren(t *testing.T) {
	path := standIn(t, `trap '' TERM; sleep 1000 >"$0.fifo"; exit`)
	if err := syscall.Mkfifo(path+".fifo", 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error)
	go func() { result <- Sendmail(ctx, path, testJob(), nil) }()

	// The pipe opens when the child has started, and ends when the child does.
	fifo, err := os.Open(path + ".fifo")
	if err != nil {
		t.Fatal(err)
	}
	defer fifo.Close()
	cancel()
	if _, err := io.ReadAll(fifo); err != nil {
		t.Error(err)
	}
	if <-result == nil {
		t.Error("the mail counts as sent")
	}
}
