package settings

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/internal/trace"
)

// newLogger returns the logger that the flags ask for, nil for none.
func newLogger(w io.Writer, format, level string) (*slog.Logger, error) {
	var wrong Problems
	options := &slog.HandlerOptions{}
	switch level {
	case "info", "off":
	case "warn":
		options.Level = slog.LevelWarn
	case "error":
		options.Level = slog.LevelError
	default:
		wrong.Add("log-level", " %q: use info, warn, error, or off", level)
	}
	var handler slog.Handler
	switch format {
	case "text":
		handler = slog.NewTextHandler(w, options)
	case "json":
		handler = slog.NewJSONHandler(w, options)
	default:
		wrong.Add("log-format", " %q: use text or json", format)
	}
	if len(wrong) > 0 || level == "off" {
		return nil, errors.Join(wrong...)
	}
	return slog.New(handler), nil
}

// calmHandler writes warnings and the progress of a join as plain lines. It is for a member whose log
// nobody has configured, and which somebody probably watches in a terminal.
// It leaves out the records that are marked as routine.
type calmHandler struct {
	out   io.Writer
	attrs []slog.Attr
}

func (h calmHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return calmHandler{h.out, slices.Concat(h.attrs, attrs)}
}

func (h calmHandler) WithGroup(string) slog.Handler { return h }

func (calmHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn || trace.IsProgress(ctx)
}

func (h calmHandler) Handle(_ context.Context, r slog.Record) error {
	r = r.Clone()
	r.AddAttrs(h.attrs...)
	line, details, routine := r.Message, "", false
	r.Attrs(func(a slog.Attr) bool {
		switch text := a.Value.String(); {
		case trace.IsRoutine(a):
			routine = true
		case text == "" || a.Key == "clock" || a.Key == "version":
		case a.Key == "step":
			line += ": " + text
		case a.Key == "reason":
			line += " (" + text + ")"
		case strings.Contains(text, " "):
			details += fmt.Sprintf(" %s=%q", a.Key, text)
		default:
			details += " " + a.Key + "=" + text
		}
		return true
	})
	if routine {
		return nil
	}
	line = words.Quote(line + details) // It may have text from other machines.
	_, err := fmt.Fprintf(h.out, "%s %s\n", r.Time.Format(time.DateTime), line)
	return err
}
