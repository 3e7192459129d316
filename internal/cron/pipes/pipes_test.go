package pipes

import (
	"bytes"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"
)

// read returns the lines of a pipe, with "event " before each event.
func read(m Mark, pipe io.Reader) (lines []string) {
	for line, marked := range m.Lines(pipe) {
		if marked {
			lines = append(lines, "event "+string(line))
		} else {
			lines = append(lines, string(line))
		}
	}
	return lines
}

func TestLines(t *testing.T) {
	m, full := NewMark(), strings.Repeat("x", MaxLine)
	other := "\x1e" + string(NewMark()) + "{}"
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"nothing":            {"", nil},
		"line breaks":        {"a\n\nb\r\nc", []string{"a", "", "b", "c"}},
		"event":              {"a\nMARK{}\nb\n", []string{"a", "event {}", "b"}},
		"unfinished line":    {"aMARK{}\n", []string{"a", "event {}"}},
		"another start":      {other + "\n\x1e{}\n", []string{other, "\x1e{}"}},
		"longest line":       {full + "\n", []string{full}},
		"longer line":        {full + full + "x", []string{full, full, "x"}},
		"split at character": {full[1:] + "ü\n", []string{full[1:], "ü"}},
	} {
		text := strings.ReplaceAll(c.text, "MARK", string(m.prefix()))
		for _, pipe := range []io.Reader{strings.NewReader(text), iotest.OneByteReader(strings.NewReader(text))} {
			if got := read(m, pipe); !slices.Equal(got, c.want) {
				t.Errorf("%s: got %.20q, want %.20q", name, got, c.want)
			}
		}
	}
}

// A runner that missed the last event would wait for as long as a background process has the pipe.
func TestEventIsFoundAtEachPlaceOfALongLine(t *testing.T) {
	m := NewMark()
	for length := MaxLine - 50; length < MaxLine+50; length++ {
		pipe := bytes.NewBufferString(strings.Repeat("x", length))
		if _, err := io.WriteString(m.Writer(pipe), "{}\n"); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(read(m, iotest.HalfReader(pipe)), ""); got != strings.Repeat("x", length)+"event {}" {
			t.Errorf("after %d bytes, the pipe ends with %q", length, strings.TrimLeft(got, "x"))
		}
	}
}

// fullPipe takes one byte with each write.
type fullPipe struct{ bytes.Buffer }

func (p *fullPipe) Write(data []byte) (int, error) {
	p.WriteByte(data[0])
	if len(data) > 1 {
		return 1, &os.PathError{Op: "write", Err: syscall.EAGAIN}
	}
	return 1, nil
}

func TestEventWaitsForAFullPipe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, pipe := NewMark(), new(fullPipe)
		n, err := io.WriteString(m.Writer(pipe), "{}\n")
		if got := read(m, pipe); n != 3 || err != nil || !slices.Equal(got, []string{"event {}"}) {
			t.Errorf("the write returns %d and %v, and the pipe has %q", n, err, got)
		}
	})
}

func TestOnlyTheOrderMeansStopping(t *testing.T) {
	for _, orders := range [][]Order{nil, {Withdraw}, {Stopping}, {Withdraw, Stopping}} {
		var lifeline bytes.Buffer
		for _, o := range orders {
			o.Send(&lifeline)
		}
		withdrawn, stopping := false, false
		Follow(&lifeline, func() { withdrawn = true }, func() { stopping = true })
		if !withdrawn || stopping != slices.Contains(orders, Stopping) {
			t.Errorf("after %q: withdrawn is %t, and stopping is %t", orders, withdrawn, stopping)
		}
	}
}
