package settings

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"golang.org/x/term"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/secret"
)

// pasteGap is the pause after which a paste is taken to be over.
const pasteGap = 300 * time.Millisecond

// A terminal in raw mode sends these for the keys that it otherwise handles itself.
const (
	keyInterrupt = 'C' - '@'
	keyEnd       = 'D' - '@'
	keyBackspace = 'H' - '@'
	keyKill      = 'U' - '@'
	keyDelete    = 0x7f
)

// AskSecret reads a secret at a terminal, without echo. It reads lines until parse accepts them or the
// user gives up, and then the rest of the paste, which the shell would otherwise run and remember.
func AskSecret[T any](ctx context.Context, terminal *os.File, out io.Writer, prompt string, parse func(string) (T, error)) (string, error) {
	fd := int(terminal.Fd())
	before, err := term.MakeRaw(fd)
	if err != nil {
		return "", fmt.Errorf("turn off the terminal's echo: %w", err)
	}
	fmt.Fprint(out, prompt)
	defer fmt.Fprintln(out)
	defer func() { _ = term.Restore(fd, before) }() // It fails only if the terminal is gone.
	var text []byte
	for {
		keys, err := UnlessInterrupted(ctx, func() ([]byte, error) { return readPaste(terminal) })
		if ctx.Err() != nil || bytes.IndexByte(keys, keyInterrupt) >= 0 {
			return "", exit.Interrupted(ctx, errors.New("interrupted"))
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return "", fmt.Errorf("read the terminal: %w", err)
		}
		givesUp := bytes.HasSuffix(text, []byte("\n")) && len(bytes.Trim(keys, "\r\n")) == 0
		text = edit(text, keys)
		_, incomplete := parse(string(text[:bytes.LastIndexByte(text, '\n')+1]))
		switch {
		case incomplete == nil, givesUp, err != nil, bytes.IndexByte(keys, keyEnd) >= 0:
			return string(text), nil
		case bytes.HasSuffix(text, []byte("\n")):
			fmt.Fprint(out, "\r\nThat is incomplete or wrong. Paste the rest, or press Enter to see why: ")
		}
	}
}

// readPaste waits for input, and returns all that comes until a pause. It drops what no secret needs.
func readPaste(terminal *os.File) (keys []byte, err error) {
	buffer := make([]byte, secret.MaxText)
	for {
		n, err := terminal.Read(buffer)
		keys = append(keys, buffer[:min(n, secret.MaxText-len(keys))]...)
		if err != nil || !awaitInput(terminal, pasteGap) {
			return keys, err
		}
	}
}

// edit applies keys to a text, as a terminal does outside of raw mode.
func edit(text, keys []byte) []byte {
	for _, key := range keys {
		line := bytes.LastIndexByte(text, '\n') + 1
		switch key {
		case keyBackspace, keyDelete:
			text = text[:max(len(text)-1, line)]
		case keyKill:
			text = text[:line]
		case '\r':
			text = append(text, '\n')
		case keyEnd:
		default:
			text = append(text, key)
		}
	}
	return text
}

// terminalAt opens a file if it is a terminal, as /dev/stdin may be. Otherwise it returns nil.
func terminalAt(path string) *os.File {
	if info, err := os.Stat(path); err != nil || info.Mode()&fs.ModeCharDevice == 0 { // A pipe must be opened only once.
		return nil
	}
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	if !term.IsTerminal(int(file.Fd())) {
		file.Close()
		return nil
	}
	return file
}

// UnlessInterrupted returns what read returns, or the error of ctx if that ends first. A read of
// the standard input cannot be interrupted, so it is then left behind until the process exits.
func UnlessInterrupted[T any](ctx context.Context, read func() (T, error)) (none T, err error) {
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}
