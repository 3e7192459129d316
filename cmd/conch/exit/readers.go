package exit

import (
	"io"
	"io/fs"
	"os"
	"os/signal"
	"runtime"
	"sync/atomic"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/internal/sys/neterr"
)

// OutliveReaders lets the process go on when nobody reads its output any more: what it
// writes then is lost. Otherwise it ends, quietly, as the writer of a pipe should.
func OutliveReaders() {
	// Asked for, the signal no longer ends the process (see package os/signal), and unlike
	// one that is ignored it is as ever in the processes that this one starts.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
}

// Stream is the annotation of a command whose output is no short answer: it goes on for long, or is
// useless unless all of it arrives. Such a command notices when its reader has gone.
const Stream = "stream"

// streams reports whether a command prints a stream, by its annotation or by its flags.
func streams(cmd *cobra.Command) bool {
	isOn := func(name string) bool {
		f := cmd.Flag(name)
		return f != nil && f.Value.String() == "true"
	}
	_, annotated := cmd.Annotations[Stream]
	return annotated || isOn("watch") || isOn("follow")
}

// answerOutputs returns the outputs of a command that prints a short answer.
func answerOutputs(stdout, stderr io.Writer) (io.Writer, io.Writer) {
	file, ok := stdout.(*os.File)
	if !ok {
		return stdout, stderr
	}
	info, err := file.Stat()
	if err != nil || info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) == 0 { // Some shells make pipes of sockets.
		return stdout, stderr
	}

	// After 2>&1, a warning may be all that the reader wants.
	pipe := &answerPipe{file: file}
	if isFile(stderr, info) {
		return pipe, pipe
	}
	return pipe, stderr
}

func isFile(w io.Writer, info fs.FileInfo) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	own, err := file.Stat()
	return err == nil && os.SameFile(own, info)
}

// answerPipe is a pipe whose reader may leave once it has seen enough, as grep -q and head do. The
// rest is then dropped, and the command ends with its own exit code. If the reader is gone before the
// first byte, the process ends by SIGPIPE as usual.
type answerPipe struct {
	file  *os.File
	begun atomic.Bool // whether the pipe has taken something
}

// atomicSize is how many bytes a pipe takes completely or not at all (PIPE_BUF on Linux). The reader
// could leave in the middle of a larger first write.
const atomicSize = 4096

func (p *answerPipe) Write(text []byte) (int, error) {
	rest := text
	if !p.begun.Load() && len(text) > 0 {
		n, err := p.file.Write(text[:min(len(text), atomicSize)])
		if err != nil {
			return n, err
		}
		rest = text[n:]
		OutliveReaders()
		p.begun.Store(true)
	}
	if len(rest) == 0 {
		return len(text), nil
	}

	n, err := p.file.Write(rest)
	readerHasLeft := neterr.Reset(err) || runtime.GOOS == "windows" // Its pipes have codes of their own.
	if err != nil && !readerHasLeft {
		return len(text) - len(rest) + n, err
	}
	return len(text), nil
}

// Stat lets a command find out whether a path is its own output.
func (p *answerPipe) Stat() (fs.FileInfo, error) { return p.file.Stat() }
