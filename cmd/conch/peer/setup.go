package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/invite"
	"github.com/conchlock/conch/internal/join"
	"github.com/conchlock/conch/internal/local"
)

// setup is a run of conch init or conch join. Both make the machine a member first, and then start
// its peer in the same way as every later start.
type setup struct {
	Options
	noStart bool
	wait    time.Duration
	service *systemService // nil if the peer runs in the foreground
	given   kept           // the flags that later starts need
	out     *lines
}

const whereItRuns = "If you are root and the systemd service of Conch is installed, the command enables and starts\n" +
	"that service. Otherwise, or with --dir, the peer runs in the foreground until you stop it, and\n" +
	"conch peer starts it again."

// Init returns conch init.
func Init() *cobra.Command {
	var s setup
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Start a new cluster on this machine",
		Long: "Start a new cluster with this machine as its first member, and print the command that the other\n" +
			"machines run to join. That command contains a secret, so it is printed only to a terminal;\n" +
			"conch invite prints another one.\n\n" + whereItRuns,
		Example: "  conch init\n  conch init --advertise 10.0.0.1 --voters 5",
		Args:    noInvitation,
		RunE:    func(cmd *cobra.Command, _ []string) error { return s.runInit(cmd) },
	}
	s.addFlags(cmd, map[string]string{
		"advertise":     "address at which the other machines reach this one, HOST or HOST:PORT (default: this machine's address, port 7400)",
		"voters":        "`number` of machines that vote, 3 or 5; three survive one failure, five survive two (default 3)",
		"replace-after": "how long a voter may be down before a spare takes its vote, or off; see conch voters to change it later (default 10m)",
		"ttl":           "how long the lock of a dead holder stays taken (default 5s)",
		"cluster":       "name of the cluster (default conch)",
	})
	cmd.Annotations = map[string]string{exit.Everyday: "name advertise voters replace-after dir"}
	return cmd
}

// Join returns conch join.
func Join() *cobra.Command {
	var s setup
	cmd := &cobra.Command{
		Use:   "join INVITATION | - | --invitation-file FILE",
		Short: "Join a cluster with an invitation",
		Long: "Make this machine a member of a cluster. The invitation comes from conch init or conch invite.\n" +
			"With -, it is read from the standard input. A reusable invitation must come from there or from\n" +
			"a file, because other users can see arguments. It is safe to repeat the command.\n\n" + whereItRuns,
		Example: "  conch join INVITATION\n  ssh web1 conch invite | conch join -\n  conch join --invitation-file invitation.txt --no-vote",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return errors.New("give one invitation. It has no spaces, so check that it was copied as one line")
			}
			return misplacedInvitation(cmd.Flags())
		},
		RunE: s.runJoin,
	}
	s.addFlags(cmd, map[string]string{
		"advertise":       "address at which the other machines reach this one, HOST or HOST:PORT (default: the address that leads to the cluster, port 7400)",
		"invitation-file": "read the invitation from this file",
		"no-vote":         "never become a voter, for example on a laptop",
	})
	cmd.Flags().DurationVar(&s.wait, "wait", time.Minute, "how long to keep trying if the cluster does not answer; 0 means no limit")
	cmd.Annotations = map[string]string{exit.Everyday: "invitation-file name advertise no-vote dir"}
	return cmd
}

// addFlags gives a command some flags of conch peer, with descriptions that fit a new member.
func (s *setup) addFlags(cmd *cobra.Command, usages map[string]string) {
	usages["name"] = "this machine's name in the cluster (default: its host name)"
	usages["dir"] = "state directory; give each peer its own to run several on one machine, and they pick free ports (default: ~/.conch/HOSTNAME, or " + serviceDir + " for the service)"
	usages["listen"] = "address to listen on for other peers, if it differs from --advertise, as in :7400"
	usages["serve"] = "address to listen on for clients on other machines, HOST:PORT (default: port 7420)"
	usages["socket"] = "Unix socket for clients on this machine (default: conch.sock in the state directory)"
	usages["admin"] = "serve /metrics, /healthz, /readyz and the page /ui/ at this address, HOST:PORT (default: off)"
	usages["log-level"] = "what to log: info (every event), warn, error, or off"
	for _, name := range keptFlags() {
		usages[name] += ""
	}
	all := command(&s.Options).Flags()
	all.Lookup("log-level").DefValue = memberLogLevel
	for name, usage := range usages {
		flag := all.Lookup(name)
		if usage != "" {
			flag.Usage = usage
		}
		cmd.Flags().AddFlag(flag)
	}
	cmd.Flags().BoolVar(&s.noStart, "no-start", false, "only make this machine a member, and do not start its peer")
	exit.AddEvents(cmd, "print events on stdout, one JSON object per line")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		exit.AddReaders(all)
		cmd.Flags().AddFlagSet(all) // A configuration file may have the other flags as keys.
		return nil
	}
}

// noInvitation accepts no arguments, and does not quote an invitation in its error.
func noInvitation(cmd *cobra.Command, args []string) error {
	if slices.ContainsFunc(args, invite.Looks) {
		return fmt.Errorf("%s takes no invitation as an argument: use conch join", cmd.CommandPath())
	}
	return cmp.Or(exit.Args()(cmd, args), misplacedInvitation(cmd.Flags()))
}

// misplacedInvitation refuses an invitation as the value of a flag, before another error quotes it.
func misplacedInvitation(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		const longestName = 64 // A file may be named like an invitation.
		switch value := filepath.Base(f.Value.String()); {
		case !invite.Looks(value) || len(value) <= longestName:
		case f.Name == "invitation-file":
			err = errors.New("--invitation-file takes the name of a file, not the invitation itself")
		default:
			err = fmt.Errorf("--%s has taken the invitation as its value; give it a value of its own", f.Name)
		}
	})
	return err
}

// prepare finds the state directory and the configuration file, and reads both.
func (s *setup) prepare(cmd *cobra.Command) (err error) {
	s.member.on = true
	if exit.JSON(cmd) && !cmd.Flags().Changed("log-format") {
		s.logFormat = "json"
	}
	s.out = &lines{w: cmd.OutOrStdout(), json: exit.JSON(cmd)}
	if s.given, err = settingsOf(cmd.Flags()); err != nil {
		return err
	}
	if s.Dir == "" {
		if s.service, err = findService(cmd); err != nil {
			return err
		}
	}
	if s.service != nil {
		if err := s.service.readConfig(&s.config, cmd.Flags()); err != nil {
			return err
		}
		s.Dir = serviceDir
		return s.inspect()
	}
	if err := s.inspect(); err != nil {
		return err
	}
	return s.readSettings(cmd.Flags())
}

func (s *setup) runInit(cmd *cobra.Command) error {
	defer s.releasePorts()
	if err := s.prepare(cmd); err != nil {
		return err
	}
	if s.member.info.State == join.Joined {
		return fmt.Errorf("%s. To add a machine, run conch invite. If the peer is not running, start it with %s. "+
			"To start a new cluster, run conch leave first", s.alreadyMember(), s.startCommand(cmd))
	}
	if host, _ := splitAddr(s.Listen); s.Advertise == "" && (host == "" || net.ParseIP(host).IsUnspecified()) {
		var err error
		if s.Advertise, err = chooseHost(cmd); err != nil {
			return err
		}
	}
	var invitation string
	err := s.enroll(cmd, func(ctx context.Context) (err error) {
		s.out.printf("Checking that no cluster expects a peer at this address. This takes 5 seconds.")
		invitation, err = conch.Init(ctx, s.Config)
		return err
	})
	if err != nil {
		return err
	}
	s.announce("%s has started a new cluster at %s.")
	s.printInvitation(cmd, invitation)
	return s.start(cmd)
}

// printInvitation tells how to add machines. Output that is not a terminal may end up in a log.
func (s *setup) printInvitation(cmd *cobra.Command, invitation string) {
	if s.out.json || !show.IsTerminal(cmd.OutOrStdout()) {
		s.out.printf("To add a machine, run conch invite here, and conch join there.")
		return
	}
	others, sudo := "two", ""
	if s.VoterCount == 5 {
		others = "four"
	}
	if s.service != nil {
		sudo = "sudo "
	}
	s.out.printf("To add %s more machines, run this on each of them within an hour:", others)
	fmt.Fprintf(cmd.OutOrStdout(), "\n    %sconch join %s\n\n", sudo, invitation) // It must stay on one line.
}

func (s *setup) runJoin(cmd *cobra.Command, args []string) error {
	defer s.releasePorts()
	invitation, err := s.takeInvitation(cmd, args)
	if err != nil {
		return err
	}
	if s.wait < 0 {
		return settings.WrongFlag("wait", " %s: it cannot be negative", s.wait)
	}
	if err := s.prepare(cmd); err != nil {
		return err
	}
	if s.member.info.State == join.Joined {
		return s.joinAgain(cmd, invitation)
	}
	if err := s.enroll(cmd, s.join); err != nil {
		return err
	}
	s.announce("%s has joined the cluster, at %s.")
	return s.start(cmd)
}

// catchUpTime is how long a member that is given an invitation looks for the cluster with it.
const catchUpTime = 15 * time.Second

// join runs the peer until it is a member.
func (s *setup) join(ctx context.Context) error {
	if s.wait > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, s.wait, fmt.Errorf("gave up after %s", s.wait))
		defer cancel()
	}
	peer, err := conch.Join(ctx, s.Config)
	if err != nil {
		return err
	}
	if s.member.info.State == join.Joined { // All the members that it knew may be gone.
		awaitMajority(ctx, peer)
	}
	return peer.Close()
}

// awaitMajority waits for catchUpTime at most. The peer is started even if it has no majority then.
func awaitMajority(ctx context.Context, peer *conch.Peer) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTime)
	defer cancel()
	for changed := peer.PeersChanged(); !peer.Health().Majority; changed = peer.PeersChanged() {
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// joinAgain handles a machine that is a member already. An earlier conch join may have been
// interrupted before it started the peer.
func (s *setup) joinAgain(cmd *cobra.Command, invitation invite.Invitation) error {
	switch info := s.member.info; {
	case info.CA != invitation.CA:
		return fmt.Errorf("%s, and the invitation is from another one. To change clusters, run conch leave first", s.alreadyMember())
	case s.Name != "" && s.Name != info.Name:
		return fmt.Errorf("%s. For a second peer on this machine, give it a state directory of its own with --dir", s.alreadyMember())
	}
	s.announce("%s is already a member of this cluster, at %s.")
	if s.service != nil && local.Serves(serviceSocket) || s.service == nil && local.Serves(s.socketPath()) {
		s.out.printf("Its peer is running, so nothing was changed. If the peer cannot find the cluster, stop it and repeat this command.")
		return nil
	}
	if err := s.enroll(cmd, s.join); err != nil {
		return err
	}
	return s.start(cmd)
}

// takeInvitation reads the invitation from where the command line says.
func (s *setup) takeInvitation(cmd *cobra.Command, args []string) (none invite.Invitation, err error) {
	fromFile := cmd.Flags().Changed("invitation-file")
	switch {
	case fromFile && len(args) > 0:
		return none, exit.Usage("give the invitation as an argument or with --invitation-file, not both")
	case fromFile && s.member.invitationFile != "-":
		if err := s.readInvitation(); err != nil {
			return none, exit.With(exit.Misused, err)
		}
		return s.useInvitation(s.Invitation)
	case len(args) == 0 && !fromFile && isTerminal(cmd.InOrStdin()):
		return none, exit.Usage("give an invitation: conch join INVITATION. To get one, run conch invite at a member of the cluster")
	case len(args) == 0 || args[0] == "-":
		text, err := readSecret(cmd)
		if err != nil {
			return none, err
		}
		invitation, err := s.useInvitation(text)
		return invitation, badInvitation(err)
	}
	invitation, err := s.useInvitation(args[0])
	if _, noFile := os.Stat(args[0]); err != nil && noFile == nil {
		return none, exit.Usage("%[1]s is a file: use conch join --invitation-file %[1]s", args[0])
	}
	if err == nil && (invitation.Reusable() || invitation.Founds()) {
		return none, exit.Usage("this invitation is reusable, and other users can see arguments: give it with --invitation-file FILE, or on the standard input")
	}
	return invitation, badInvitation(err)
}

func badInvitation(err error) error {
	if err != nil {
		return exit.With(exit.Misused, err)
	}
	return nil
}

// readSecret reads an invitation from the standard input.
func readSecret(cmd *cobra.Command) (string, error) {
	in := io.LimitReader(cmd.InOrStdin(), maxInvitation)
	text, err := unlessInterrupted(cmd.Context(), func() (line string, err error) {
		if isTerminal(cmd.InOrStdin()) {
			fmt.Fprint(cmd.ErrOrStderr(), "Invitation: ")
			_, err = fmt.Fscan(in, &line)
			return line, err
		}
		all, err := io.ReadAll(in)
		return string(all), err
	})
	switch {
	case cmd.Context().Err() != nil:
		return "", exit.Interrupted(cmd.Context(), errors.New("interrupted"))
	case err != nil && !errors.Is(err, io.EOF):
		return "", fmt.Errorf("read the invitation: %w", err)
	case strings.TrimSpace(text) == "":
		return "", exit.Usage("the standard input has no invitation. To get one, run conch invite at a member of the cluster")
	}
	return text, nil
}

// enroll checks the flags, lets enter make the state directory a member's, and keeps the flags for
// later starts.
func (s *setup) enroll(cmd *cobra.Command, enter func(context.Context) error) error {
	err := s.service.asItsUser(func() error {
		if err := s.checkOwner(); err != nil {
			return err
		}
		if err := errors.Join(s.complete(cmd), s.checkStart(), s.checkSocket()); err != nil {
			return err
		}
		if err := s.choosePorts(s.service == nil && (cmd.Flags().Changed("dir") || cmd.Flags().Changed("name"))); err != nil {
			return err
		}
		switch err := join.Reuse(s.Dir, func() error { return enter(cmd.Context()) }); {
		case isAbout(err, "ReplaceAfter", "TTL", "Cluster"):
			return exit.With(exit.Misused, s.ofFlag(err))
		case err != nil:
			return s.ofFlag(err)
		}
		return s.inspect()
	})
	switch {
	case err != nil && cmd.Context().Err() != nil:
		return exit.Interrupted(cmd.Context(), fmt.Errorf("interrupted; it is safe to run conch %s again", cmd.Name()))
	case err != nil:
		return s.config.locate(err)
	}
	return s.keepSettings()
}

// checkSocket fails if the peer could not serve the clients of this machine.
func (s *setup) checkSocket() error {
	if err := local.CheckSocket(s.socketPath()); err != nil && s.socket == "" {
		return exit.Usage("%w with --dir or --socket", err)
	}
	return nil
}

// keepSettings writes the flags that later starts need into the configuration file.
func (s *setup) keepSettings() error {
	path := filepath.Join(s.Dir, settingsFile)
	if s.service != nil {
		path = serviceConfig
	} else if len(s.given) == 0 {
		return nil
	}
	if err := s.given.write(path, s.config.text); err != nil {
		return fmt.Errorf("this machine is a member now, but its settings were not saved: %w", err)
	}
	return nil
}

// announce says that the machine is a member. The format takes its name and its address.
func (s *setup) announce(format string) {
	info := s.member.info
	s.out.tell(show.Event{Kind: "member", Peer: info.Name, Addr: info.Addr}, format, info.Name, info.Addr)
}

func (s *setup) alreadyMember() string {
	return fmt.Sprintf("nothing was changed: this machine is already the member %s of a cluster, with its state in %s", s.member.info.Name, s.Dir)
}

// startCommand returns the command that starts the peer later.
func (s *setup) startCommand(cmd *cobra.Command) string {
	switch {
	case s.service != nil:
		return "systemctl enable --now conch"
	case cmd.Flags().Changed("dir"):
		return "conch peer --dir " + s.Dir
	}
	return "conch peer"
}

// start starts the peer of a member, as a service or in the foreground.
func (s *setup) start(cmd *cobra.Command) error {
	switch {
	case s.noStart:
		s.out.printf("Start its peer with: %s", s.startCommand(cmd))
		return nil
	case s.service != nil:
		s.releasePorts()
		if err := s.service.start(cmd.Context()); err != nil {
			return err
		}
		s.out.printf("The service conch is running, and starts at boot. To see the cluster, run conch status.")
		return nil
	}
	s.out.printf("The peer runs until you press Ctrl-C. Start it again with: %s", s.startCommand(cmd))
	if path := s.socketPath(); path != "" && !local.IsDefault(path) {
		if abs, err := filepath.Abs(path); err == nil {
			s.out.printf("Commands reach it after: export CONCH_ADDR=%s%s", local.UnixPrefix, abs)
		}
	}
	return s.runInForeground(cmd)
}

// runInForeground continues as conch peer --dir DIR.
func (s *setup) runInForeground(cmd *cobra.Command) error {
	var o Options
	peer := command(&o)
	exit.AddReaders(peer.Flags())
	peer.Flags().AddFlag(cmd.Flag("json"))
	peer.SetContext(cmd.Context())
	peer.SetIn(cmd.InOrStdin())
	peer.SetOut(cmd.OutOrStdout())
	peer.SetErr(cmd.ErrOrStderr())
	o.Dir, o.member.reserved = s.Dir, s.member.reserved
	if err := o.recognize(peer); err != nil {
		return err
	}
	return runPeer(peer, &o)
}
