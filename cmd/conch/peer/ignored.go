package peer

import (
	"cmp"
	"log/slog"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/discovery"
)

// warnIgnored warns about the flags and configuration keys that other settings leave without
// effect, and about keys with doubtful values.
func (o *Options) warnIgnored(cmd *cobra.Command) {
	if cmd.Name() == jobsPeerCommand { // The job that started this peer has warned already.
		return
	}
	_, gossips := o.Discovery.(discovery.Finder)
	joined := o.member.on && o.member.invitationFile == ""
	for _, c := range []struct {
		flag    string
		ignored bool
		reason  string
	}{
		{"advertise", !gossips && !o.member.on, "on the other peers without --join or --serf-addr: they use their own lists"},
		{"replace-after", joined, "on a cluster that exists: change it with conch voters replace-after"},
		{"voters", joined, "on a cluster that exists: change them with conch voters"},
		{"ttl", joined, "on a cluster that exists: change it with conch voters ttl"},
		{"no-vote", joined, "on a machine that has joined: take its vote with conch voters remove"},
		{"linger", !roster.Leases(cmp.Or(o.Algorithm, roster.Default)), "with " + o.Algorithm + ", which has no leases"},
		{"socket-mode", o.socket == noSocket, "with --socket none"},
		{"rules", o.socket == noSocket && !o.member.on && o.serve == "" && o.admin.addr == "", "without a socket, --serve or --admin: rules apply to programs, not to other peers"},
		{"admin-locks", o.admin.addr == "", "without --admin"},
		{"trace", !o.trace && o.TraceDir != "", "with --trace-dir, which turns the trace on"},
	} {
		if c.ignored && cmd.Flags().Changed(c.flag) {
			o.warn(cmd, c.flag, "has no effect "+c.reason)
		}
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) { // Package exit has checked the command line.
		if doubt := exit.Doubt(f); doubt != "" && o.config.lines[f.Name] > 0 {
			o.warn(cmd, f.Name, doubt)
		}
	})
}

// warn prints a warning that begins with the name of a flag, or with the place of its key.
func (o *Options) warn(cmd *cobra.Command, flag, text string) {
	warning := o.config.locate(settings.WrongFlag(flag, " %s", text))
	if o.logFormat == "json" {
		slog.New(slog.NewJSONHandler(cmd.ErrOrStderr(), nil)).Warn(warning.Error(), "peer", o.Name)
	} else {
		exit.Warn(cmd, "%v", warning)
	}
}

// warnOverridden warns about the configuration keys that the command line of a service
// overrides. An operator who edits the file does not see that command line.
func (o *Options) warnOverridden(manager *notifier, logger *slog.Logger) {
	if manager == nil {
		return
	}
	for _, warning := range o.config.overridden {
		logger.Warn(warning, "peer", o.Name)
	}
}
