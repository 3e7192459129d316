package show

import (
	"bytes"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/conchlock/conch/internal/text/words"
)

// Columns is how many columns the terminal has to which is written; 0: it is none, or that is
// not known.
func Columns(out io.Writer) int {
	f, ok := out.(*os.File)
	if !ok {
		return 0
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return width
}

// IsTerminal reports whether an input or an output is a terminal, where somebody may sit.
func IsTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// Redraws reports whether out is a terminal that obeys escape sequences. It turns them on in a
// console of Windows.
func Redraws(out io.Writer) bool { return IsTerminal(out) && enableEscapes(out.(*os.File)) }

// Colours says that a terminal shows colours, and that its user wants them (no-color.org).
func Colours(out io.Writer) bool {
	return Redraws(out) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// Fit returns a writer that breaks long lines at words where out is a terminal, apart from commands; see
// CommandIndent. Text ends with a newline.
func Fit(out io.Writer) io.Writer {
	if width := Columns(out); width > 0 {
		return &fitted{out: out, width: width}
	}
	return out
}

type fitted struct {
	out   io.Writer
	width int
	line  []byte // what has come of it
}

func (f *fitted) Write(p []byte) (int, error) {
	f.line = append(f.line, p...)
	end := bytes.LastIndexByte(f.line, '\n') + 1
	var text strings.Builder
	for line := range strings.Lines(string(f.line[:end])) {
		if !isCommand(line) {
			line = words.Wrap(line, f.width)
		}
		text.WriteString(line)
	}
	f.line = f.line[end:]

	if _, err := io.WriteString(f.out, text.String()); err != nil {
		return 0, err
	}
	return len(p), nil
}

// isCommand tells a command from a row of a table whose first column is empty, which has a wider indent.
func isCommand(line string) bool {
	rest, indented := strings.CutPrefix(line, CommandIndent)
	return indented && !strings.HasPrefix(rest, " ")
}
