package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/system"
)

// newTerminal returns the two ends of a pseudo-terminal.
func newTerminal(t *testing.T) (user, terminal *os.File) {
	t.Helper()
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("no terminals: %v", err)
	}
	t.Cleanup(func() { user.Close() })
	number, err := unix.IoctlGetInt(int(user.Fd()), unix.TIOCGPTN)
	if err = errors.Join(err, unix.IoctlSetPointerInt(int(user.Fd()), unix.TIOCSPTLCK, 0)); err != nil {
		t.Fatal(err)
	}
	if terminal, err = os.OpenFile("/dev/pts/"+strconv.Itoa(number), os.O_RDWR|unix.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { terminal.Close() })
	return user, terminal
}

// typist answers each prompt with its next keys.
type typist struct {
	keyboard io.Writer
	keys     []string
	seen     strings.Builder
}

func (p *typist) Write(text []byte) (int, error) {
	if strings.HasSuffix(string(text), ": ") && len(p.keys) > 0 {
		keys := p.keys[0]
		p.keys = p.keys[1:]
		if _, err := io.WriteString(p.keyboard, keys); err != nil {
			return 0, err
		}
	}
	return p.seen.Write(text)
}

func TestPromptLeavesNothing(t *testing.T) {
	t.Parallel()
	text := invite.New([]string{"a.invalid:7400"}, [32]byte{1}, true, time.Now()).Encode()
	const accepted = "--wait -1s" // The command checks that next.
	for name, c := range map[string]struct {
		keys []string
		want string
	}{
		"a mail":       {[]string{"Run this:\r\r> conch join " + text[:60] + "\r> " + text[60:] + "\r\rThanks\rOperations"}, accepted},
		"line by line": {[]string{text[:60] + "\r", text[60:] + "\r"}, accepted},
		"corrected":    {[]string{text[:30] + "\x15" + text + "x\x7f\r"}, accepted},
		"given up":     {[]string{text[:60] + "\r", "\r"}, "truncated"},
		"Ctrl-D":       {[]string{"\x04"}, "empty"},
		"Ctrl-C":       {[]string{text[:60] + "\x03" + text[60:]}, "interrupted"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			user, terminal := newTerminal(t)
			person := &typist{keyboard: user, keys: c.keys}
			exit.Run(t.Context(), program(), []string{"join", "--wait=-1s"}, terminal, io.Discard, person)
			if !strings.Contains(person.seen.String(), c.want) {
				t.Errorf("got %q, want %q", person.seen.String(), c.want)
			}
			// The shell gets only the next line, and that line is the first echo.
			fmt.Fprint(user, "next\r")
			for end, want := range map[*os.File]string{terminal: "next\n", user: "next"} {
				got := make([]byte, len(want))
				if _, err := io.ReadFull(end, got); string(got) != want {
					t.Errorf("%s has %q, %v", end.Name(), got, err)
				}
			}
		})
	}
}

// A command that missed the signal would die at the prompt, and leave the terminal without its echo.
func TestInterruptEndsThePromptForACredential(t *testing.T) {
	t.Parallel()
	_, terminal := newTerminal(t)
	var local settings.Client
	cmd := &cobra.Command{RunE: local.Asking(func(*cobra.Command, *client.Client) error { return nil })}
	local.Add(cmd)

	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	var said strings.Builder
	exit.Run(interrupted, cmd, []string{"--credential-file", terminal.Name()}, nil, io.Discard, &said)

	state, err := unix.IoctlGetTermios(int(terminal.Fd()), unix.TCGETS)
	if err != nil {
		t.Fatal(err)
	}
	if state.Lflag&unix.ECHO == 0 || !strings.Contains(said.String(), "interrupted") {
		t.Errorf("the command says %q, and leaves the terminal with the flags %#x", &said, state.Lflag)
	}
}

func TestInvitationLeavesTheArguments(t *testing.T) {
	system.SkipUnderQemu(t, "ps shows its own copy of the arguments")
	t.Parallel()
	member, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer member.Close()
	text := invite.New([]string{member.Addr().String()}, [32]byte{1}, false, time.Now()).Encode()
	dir := t.TempDir()
	p := child.Start(t, child.Self("join", text[:60], "--dir", dir, "--name", "a", "--socket", "none", "--", text[60:]))
	go func() {
		if conn, err := member.Accept(); err == nil {
			conn.Close()
		}
	}()
	p.Await("cannot join yet")
	shown, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p.Process.Pid))
	if line := string(shown); strings.Contains(line, text[30:60]) || strings.Contains(line, text[70:100]) || !strings.Contains(line, dir) {
		t.Errorf("ps shows %q, %v", line, err)
	}
}
