package history

import (
	"bytes"
	"fmt"
	"os"
	"time"

	"github.com/conchlock/conch/internal/trace"
)

// AppendCrash records, on behalf of a peer that was killed, that it was. It is
// for whoever killed it, once the process has ended: a torn last line is cut
// off, and the event is given the incarnation and the clock of the last one.
func AppendCrash(path string, at time.Time, reason string) error {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	defer file.Close()
	size, _, err := trace.CutTorn(file)
	if err != nil {
		return fmt.Errorf("trace %s: %w", path, err)
	}
	tail := make([]byte, min(size, trace.MaxLine+1))
	if _, err := file.ReadAt(tail, size-int64(len(tail))); err != nil {
		return err
	}
	line := bytes.TrimSuffix(tail, []byte("\n"))
	line = line[bytes.LastIndexByte(line, '\n')+1:]
	if len(line) == 0 {
		return nil // killed before it recorded anything
	}
	var last Line
	if err := new(decoder).decode(line, &last); err != nil {
		return fmt.Errorf("trace %s: last line: %w", path, err)
	}
	if last.Kind == trace.Crash {
		return nil // the next incarnation was killed before it recorded anything
	}
	e := trace.Event{At: at, Peer: last.Peer, Incarnation: last.Incarnation, Clock: last.Clock, Kind: trace.Crash, Reason: reason}
	_, err = file.Write(trace.AppendEvent(nil, &e))
	return err
}
