package peer

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/conchlock/conch"
)

// This file has the output of a member for which nobody has configured a log. Somebody probably
// watches it in a terminal, so it has one plain line for each thing that matters.

// calmHandler writes warnings as plain lines. It leaves out failed connections and dropped
// messages, because they accompany every join and restart; narrate reports outages that last.
type calmHandler struct {
	out   io.Writer
	attrs []slog.Attr
}

func (calmHandler) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }

func (h calmHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return calmHandler{h.out, slices.Concat(h.attrs, attrs)}
}

func (h calmHandler) WithGroup(string) slog.Handler { return h }

func (h calmHandler) Handle(_ context.Context, r slog.Record) error {
	switch {
	case strings.HasPrefix(r.Message, "is not connected to "), strings.HasPrefix(r.Message, "drops "):
		return nil
	case r.Message == "a change of the voters was asked for": // Its outcome follows.
		return nil
	case r.Message == "this peer can take no more steps": // The command ends with the same error.
		return nil
	}
	r = r.Clone()
	r.AddAttrs(h.attrs...)
	line, details := r.Message, ""
	r.Attrs(func(a slog.Attr) bool {
		switch text := a.Value.String(); {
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
	if line += details; strings.ContainsFunc(line, func(r rune) bool { return !strconv.IsPrint(r) }) {
		line = strconv.Quote(line) // It may have text from other machines.
	}
	_, err := fmt.Fprintf(h.out, "%s %s\n", r.Time.Format(time.DateTime), line)
	return err
}

// calmTime is how long a state has to last before narrate reports it.
const calmTime = 3 * time.Second

// narrate logs how the cluster is whenever that has changed, and which peers go down and come back.
func narrate(ctx context.Context, peer observed, logger *slog.Logger) {
	n := narrator{down: make(map[string]bool)}
	for {
		select {
		case <-time.After(calmTime):
		case <-ctx.Done():
			return
		}
		changed := peer.PeersChanged()
		s := peer.Status()
		news, settled := n.news(&s, time.Now())
		for _, text := range news {
			logger.Warn(text)
		}
		if !settled {
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// narrator remembers what has been reported.
type narrator struct {
	down   map[string]bool
	health string
}

// news returns what is to be reported now. It is not settled while a peer has only just gone down.
func (n *narrator) news(s *conch.Status, now time.Time) (news []string, settled bool) {
	settled = true
	for _, p := range s.Peers {
		switch {
		case p.Up && n.down[p.Name]:
			delete(n.down, p.Name)
			news = append(news, p.Name+" is up again")
		case p.Up || n.down[p.Name]:
		case now.Sub(p.Since) < calmTime:
			settled = false
		default:
			n.down[p.Name] = true
			news = append(news, p.Name+" is down: "+p.Reason)
		}
	}
	health, text := "not ready", "not ready: "+s.Health.Reason // The reason may count seconds.
	if s.Health.Ready {
		health = s.Summary()
		text = "ready: " + health
	}
	if settled && health != n.health {
		n.health, news = health, append(news, text)
	}
	return news, settled
}
