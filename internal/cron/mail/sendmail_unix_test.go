//go:build unix

package mail

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/internal/cron/crontab"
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

func TestSendmailReadsAFileIfThereIsRoom(t *testing.T) {
	path := standIn(t, `{ if [ -p /dev/stdin ]; then echo pipe; fi; cat; } >"$0.got"`)
	tmp := t.TempDir()
	for dir, want := range map[string]string{tmp: "mail", filepath.Join(tmp, "missing"): "pipe\nmail"} {
		t.Setenv("TMPDIR", dir)
		if err := Sendmail(t.Context(), path, testJob(), []byte("mail")); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path + ".got"); err != nil || string(got) != want {
			t.Errorf("sendmail has got %q, %v; want %q", got, err, want)
		}
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
		t.Errorf("these files are left: %v, %v", left, err)
	}
}

func TestUnkillableSendmailIsLeftBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeoutCause(t.Context(), sendTime, errTooSlow)
		defer cancel()
		never, began := make(chan error), time.Now()
		defer close(never)

		err := awaitBriefly(ctx, func() error { return <-never })
		if took := time.Since(began); !errors.Is(err, errTooSlow) || took != sendTime+killTime {
			t.Errorf("after %s, the error is %v", took, err)
		}
	})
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

func TestHangingSendmailIsKilledAndQuoted(t *testing.T) {
	path := standIn(t, `echo 'Permission denied' >&2; trap '' TERM; sleep 1000 >"$0.fifo"; exit`)
	if err := syscall.Mkfifo(path+".fifo", 0o600); err != nil {
		t.Fatal(err)
	}
	warnings := make(chan string, 1)
	sender := NewSender(Config{
		Deliver: func(ctx context.Context, j *crontab.Job, mail []byte) error { return Sendmail(ctx, path, j, mail) },
		Warn:    func(_, text string) { warnings <- text },
	})
	sender.send(testJob(), nil)

	// The pipe opens when the child has started, and ends when the child does.
	fifo, err := os.Open(path + ".fifo")
	if err != nil {
		t.Fatal(err)
	}
	defer fifo.Close()
	stopped, stop := context.WithCancel(t.Context())
	stop()
	sender.Close(stopped)
	if _, err := io.ReadAll(fifo); err != nil {
		t.Error(err)
	}
	if got, want := <-warnings, errStopped.Error()+`, and said "Permission denied"`; !strings.HasSuffix(got, want) {
		t.Errorf("the warning is %q, want %q", got, want)
	}
}
