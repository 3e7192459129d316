// Package peer has the command that runs a peer, conch peer, and conch config, which checks
// the file that configures one. Jobs that take part in a cluster themselves share a peer in
// the background: see Options.Place.
package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/local"
	"github.com/conchlock/conch/internal/trace"
)

// Command returns conch peer.
func Command() *cobra.Command {
	cmd := command(new(Options))
	exit.AddEvents(cmd, "print events on stdout, one JSON object per line, and make json the default of --log-format")
	return cmd
}

func command(o *Options) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "peer [--invitation-file FILE | --config FILE | --name NAME (--peers-file FILE | --peer NAME=HOST:PORT ... | --join HOST:PORT ... --voters NAME,...)]",
		Short: "Run a peer until interrupted",
		Long: "Run a peer until interrupted. After conch init or conch join it needs no flags. With\n" +
			"--invitation-file it first joins the cluster, unless it is a member already. The exit code\n" +
			"is 78 if the machine has left its cluster or was removed from it.\n\n" +
			"A peer can also be given its name and a list of peers. It then logs every message that it\n" +
			"sends and receives to stderr.\n\n" +
			"The peer reads commands from stdin: lock NAME, unlock NAME, status, peers, help. Their\n" +
			"output goes to stdout.\n\n" +
			"Rules and certificates are reloaded whenever their files change. SIGHUP ends a peer only if\n" +
			"its terminal was closed.",
		Example: "  conch peer\n" +
			"  conch peer --invitation-file /run/secrets/conch --dir /var/lib/conch\n" +
			"  conch peer --name a --peers-file peers.txt\n" +
			"  conch peer --name a --peer a=127.0.0.1:7401 --peer b=127.0.0.1:7402\n" +
			"  conch peer --name d --join 10.0.0.1:7946 --voters a,b,c\n" +
			"  conch peer --config /etc/conch/conch.toml",
		Args: noInvitation,
		RunE: func(cmd *cobra.Command, _ []string) error { return runPeer(cmd, o) },
	}
	o.AddCluster(cmd)
	o.addConfig(cmd)
	f := cmd.Flags()
	o.addMember(f)
	f.BoolVar(&o.Managed, "managed", false, "let conch voters change the voters, their addresses and the TTL while locks are held; all voters need it and --dir, and it cannot be undone")
	f.StringVar(&o.socket, "socket", "", "Unix socket at which the peer serves programs on this machine, or none (default: conch.sock in --dir or, without --dir, "+local.DefaultSocket()+")")
	f.StringVar(&o.mode, "socket-mode", privateMode, "who may use the socket and take locks: 0600 its user, 0660 also its group, 0666 everybody on this machine")
	f.StringVar(&o.serve, "serve", "", "also serve programs at this address, HOST:PORT. Without --tls-cert it must be a loopback address, such as 127.0.0.1:7420, and every user of this machine can then take locks")
	f.StringVar(&o.rules, "rules", "", "file that says who may see, take and end which locks; see conch rules (default: everyone who reaches the peer may do everything)")
	o.admin.add(cmd)
	f.BoolVar(&o.trace, "trace", false, "write every event to a trace, NAME.ndjson in --trace-dir")
	f.StringVar(&o.TraceDir, "trace-dir", "", "directory for the trace; setting it turns the trace on (default: that of --dir)")
	f.StringVar(&o.logFormat, "log-format", "text", "format of the log: text or json")
	f.StringVar(&o.logLevel, "log-level", "info", "what to log: info (every event), warn, error, or off; after conch init or conch join the default is warn")
	o.section.add(cmd)
	complete := func(flag string, values ...string) {
		cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
	}
	complete("log-format", "text", "json")
	complete("log-level", "info", "warn", "error", "off")
	cmd.MarkFlagFilename("rules", "toml")
	return cmd
}

// newLogger returns the logger that the flags ask for, nil for none.
func newLogger(w io.Writer, format, level string) (*slog.Logger, error) {
	var wrong settings.Problems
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

// openNotices returns the log for what people should know of a running peer and is none of its
// events, for example that its socket is gone. It is written whatever the level of the log.
func (o *Options) openNotices(cmd *cobra.Command) (*trace.Log, error) {
	if o.member.calm {
		return trace.NewLog(o.Logger), nil
	}
	warnings, err := newLogger(cmd.ErrOrStderr(), o.logFormat, "warn")
	if err != nil {
		return nil, err
	}
	return trace.NewLog(warnings), nil
}

// runPeer runs a peer until it is interrupted or cannot go on.
func runPeer(cmd *cobra.Command, o *Options) error {
	hangUps := reloads(cmd.Context())
	if exit.JSON(cmd) && !cmd.Flags().Changed("log-format") {
		o.logFormat = "json"
	}
	if err := o.verify(cmd); err != nil {
		return o.config.locate(err)
	}
	notices, err := o.openNotices(cmd)
	if err != nil {
		return err
	}
	defer notices.Close()
	manager, err := newNotifier(notices.Logger())
	if err != nil {
		return err
	}
	defer manager.close()
	o.warnOverridden(manager, notices.Logger())
	outliveReaders()
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	door, err := o.door(notices.Logger())
	if err != nil {
		return o.config.locate(err)
	}
	admin, err := o.admin.listen(&o.Config, door)
	if err != nil {
		return err
	}
	o.Crashed = o.Dir == "" && o.outlived()
	rules, err := o.openRules(notices.Logger())
	if err != nil {
		return errors.Join(o.config.locate(err), admin.Close())
	}
	defer rules.Close()
	peer, err := o.joinAlone(ctx, manager)
	if err != nil && ctx.Err() != nil {
		return admin.Close() // interrupted before it was a peer
	}
	if err != nil {
		return errors.Join(o.config.locate(err), admin.Close())
	}
	local, err := serveLocal(peer, o, door, rules, notices.Logger())
	if err != nil {
		return errors.Join(err, peer.Close(), admin.Close())
	}
	out := &lines{w: cmd.OutOrStdout(), json: exit.JSON(cmd)}
	out.tell(show.Event{Kind: "listening", Peer: peer.Name(), Addr: peer.Addr()}, "%s listens on %s; type help for the commands", peer.Name(), peer.Addr())
	admin.pin(local, notices.Logger())
	admin.serve(peer, rules, notices.Logger(), out)

	console := &console{peer: peer, out: out, quit: cancel, locks: make(map[string]*typedLock)}
	go console.read(ctx, cmd.InOrStdin()) // a read of stdin cannot be interrupted: left behind at exit
	failed := make(chan error, 1)
	var working sync.WaitGroup
	working.Go(func() { o.warnLoopback(ctx, peer, notices.Logger()) })
	working.Go(func() { manager.run(ctx, peer) })
	working.Go(func() { o.config.answerReloads(ctx, hangUps, notices.Logger().With("peer", peer.Name())) })
	if o.member.calm {
		working.Go(func() { narrate(ctx, peer, notices.Logger()) })
	}
	if o.section.every > 0 {
		working.Go(func() {
			if err := enterRepeatedly(ctx, peer, o.section, out); err != nil {
				failed <- err
			} // else all entries are made: stay and answer
		})
	}
	select {
	case <-ctx.Done():
	case <-peer.Done():
		err = o.ended(peer.Err(), manager, out)
	case err = <-failed:
	}
	cancel()
	working.Wait() // it leaves the section itself: Close would let the next one in before that
	return errors.Join(err, local.Close(), peer.Close(), admin.Close())
}

// warnLoopback logs what onLoopback finds.
func (o *Options) warnLoopback(ctx context.Context, peer *conch.Peer, logger *slog.Logger) {
	if text := o.onLoopback(ctx, peer.Addr(), net.DefaultResolver.LookupNetIP); text != "" {
		logger.Warn(text, "peer", peer.Name())
	}
}

// UseOneCore lets a process that is to run a peer, by its arguments, use one core at a time,
// unless the environment variable GOMAXPROCS says otherwise: a message passes through a few
// goroutines, and with more cores Go would wake a thread for each of them, which takes longer
// than their work.
func UseOneCore(args []string) {
	if len(args) > 0 && slices.Contains([]string{"peer", "init", "join", jobsPeerCommand}, args[0]) && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(1)
	}
}

// joinAlone joins in a process that does nothing else.
func (o *Options) joinAlone(ctx context.Context, manager *notifier) (*conch.Peer, error) {
	o.Tuning.Dedicated = true
	if o.member.on {
		return o.joinAsMember(ctx, manager)
	}
	if o.Dir == "" {
		left := o.jobsOutlived()
		o.Crashed = o.Crashed || len(left) > 0
		o.forget(left)
	}
	return o.Join(ctx)
}

// lines writes whole lines from several goroutines.
type lines struct {
	mu   sync.Mutex
	w    io.Writer
	json bool
}

// printf prints a text that has nothing more to say to a program.
func (l *lines) printf(format string, args ...any) {
	l.tell(show.Event{Kind: "message"}, format, args...)
}

// tell prints a text or, with --json, an event that has the text as its message.
func (l *lines) tell(e show.Event, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.Message = fmt.Sprintf(format, args...); l.json {
		e.Print(l.w)
		return
	}
	fmt.Fprintln(show.Fit(l.w), e.Message)
}
