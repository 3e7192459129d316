package peer

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/text/tomlfile"
)

// reloads returns a channel that gets SIGHUP, which from now on ends the peer only if its terminal
// was closed. Tools that renew certificates or rotate logs send that signal, and expect a daemon
// to go on.
func reloads(ctx context.Context) <-chan os.Signal {
	exit.ListenAsService(ctx)
	requests := make(chan os.Signal, 1)
	signal.Notify(requests, syscall.SIGHUP)
	return requests
}

// answerReloads logs what each request to reload amounts to, until ctx ends. The peer follows
// the files of its rules and certificates anyway, and keeps no log file open.
func answerReloads(ctx context.Context, c settings.File, requests <-chan os.Signal, logger *slog.Logger) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-requests:
		}
		if !exit.Reloads(ctx) {
			continue
		}
		logger.Warn("got SIGHUP and goes on: rules and certificates are reloaded whenever their files change")
		if c.Path == "" {
			continue
		}
		if text, err := tomlfile.Read(c.Path); err != nil {
			logger.Warn("the configuration cannot be read, so the next start will fail", "error", err)
		} else if !bytes.Equal(text, c.Text) {
			logger.Warn(c.Path + " has changed: restart the peer to apply it")
		}
	}
}
