package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/invite"
	"github.com/conchlock/conch/internal/join"
	"github.com/conchlock/conch/internal/local"
	"github.com/conchlock/conch/internal/outfile"
	"github.com/conchlock/conch/internal/period"
	"github.com/conchlock/conch/internal/plain"
)

// This file has what differs for a member: a peer that got into its cluster by conch init or by an
// invitation. Its name, addresses, certificate and peers come from its state directory.

// memberOptions are the flags that only a member has, and what its state directory says.
type memberOptions struct {
	on             bool // The peer is a member, or is about to become one.
	calm           bool // No log is configured: see calm.go.
	info           join.Info
	invitationFile string
	replaceAfter   string
	invitation     invite.Invitation // zero if there is none
	reserved       io.Closer         // It keeps other new peers off the chosen ports. It may be nil.
}

// settingsFile is the configuration file in the state directory of a member.
const settingsFile = "conch.toml"

// memberLogLevel is the default of --log-level for a member.
const memberLogLevel = "warn"

// maxInvitation is the most bytes that are read as an invitation.
const maxInvitation = 64 << 10

func (o *Options) addMember(f *pflag.FlagSet) {
	f.StringVar(&o.member.invitationFile, "invitation-file", "", "file with an invitation, or with the output of conch invite --new-cluster; the peer joins with it unless it is a member already")
	f.BoolVar(&o.NoVote, "no-vote", false, "when joining with an invitation: never become a voter")
	f.StringVar(&o.member.replaceAfter, "replace-after", "", "when starting a new cluster: how long a voter may be down before a spare takes its vote, or off (default 10m)")
}

// listsPeers reports whether the flags say who the peers are. Those of a member do not.
func listsPeers(f *pflag.FlagSet) bool {
	return slices.ContainsFunc([]string{"peers-file", "peer", "join", "serf-addr"}, f.Changed)
}

// inspect reads what the state directory says about the member. Without --dir, it chooses one.
func (o *Options) inspect() (err error) {
	if o.Dir == "" {
		if o.Dir, err = local.DefaultDir(); err != nil {
			return exit.Usage("%w: name a state directory with --dir", err)
		}
	}
	if o.member.info, err = join.Inspect(o.Dir); err != nil {
		return &settings.FlagError{Flag: "dir", What: fmt.Errorf(": %w", err)}
	}
	return nil
}

// recognize finds out whether the peer is a member. It fails if the peer has no cluster at all.
func (o *Options) recognize(cmd *cobra.Command) error {
	f := cmd.Flags()
	if listsPeers(f) {
		if o.config.path != "" {
			return o.config.missing(cmd)
		}
		if !f.Changed("name") {
			return exit.Usage("give this peer's name with --name NAME")
		}
		return nil
	}
	if err := o.inspect(); err != nil {
		return err
	}
	switch state := o.member.info.State; {
	case state == join.Removed:
		return exit.With(exit.Removed, errors.New(o.farewell()))
	case state == join.Joined || f.Changed("invitation-file"):
		o.member.on = true
		return o.readSettings(f)
	case state == join.Joining:
		return exit.Usage("this machine has not finished joining its cluster: run conch join again")
	case o.config.path != "":
		return exit.Usage(`%s: the peers are missing: run conch init or conch join first, or write [peers] and then one peer per line, as in a = "10.0.0.1:7400"`, o.config.path)
	}
	return exit.Usage("%s is not the state directory of a cluster member. Start a cluster with conch init, join one with conch join INVITATION, "+
		"or give --name and a list of peers: --peer, --peers-file or --join", o.Dir)
}

// readSettings reads the configuration file in the state directory, unless another one was given.
func (o *Options) readSettings(f *pflag.FlagSet) error {
	path := filepath.Join(o.Dir, settingsFile)
	if _, err := os.Stat(path); o.config.path != "" || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	o.config.path = path
	if wrong := o.config.read(f); len(wrong) > 0 {
		return exit.Usage("%w", errors.Join(wrong...))
	}
	return nil
}

// checkOwner keeps a member that runs as root out of another user's directory. That user could take
// the keys, and make root write anywhere, through links or the configuration file.
func (o *Options) checkOwner() error {
	if _, err := os.Stat(o.Dir); err != nil || !o.member.on || os.Geteuid() != 0 {
		return nil
	}
	if owner := outfile.OwnerOf(o.Dir); owner.LockedOut() {
		return exit.Usage("%s belongs to user %d, and root does not run a member in another user's directory: run this command as that user, or give the directory to root", o.Dir, owner.UID)
	}
	return nil
}

// ownName returns the name of the peer before it runs. A member need not be given one.
func (o *Options) ownName() string {
	host, _ := os.Hostname()
	return cmp.Or(o.Name, o.member.info.Name, strings.ToLower(host))
}

// farewell says why a peer does not run any more, and how the machine can return.
func (o *Options) farewell() string {
	return fmt.Sprintf("%s has left its cluster or was removed from it, so its peer does not run. "+
		"To join again, get an invitation with conch invite at a member, and run conch join here", o.ownName())
}

// completeMember turns the flags of a member into the configuration.
func (o *Options) completeMember(cmd *cobra.Command) error {
	var wrong settings.Problems
	f := cmd.Flags()
	for _, flag := range append(settings.TLSFlags(), "tls-optional") {
		if f.Changed(flag) {
			wrong.Add(flag, " needs a list of peers: a cluster from conch init makes its own certificates")
		}
	}
	if len(o.Voters) > 0 {
		count, _ := strconv.Atoi(o.Voters[0])
		if len(o.Voters) > 1 || count != 3 && count != 5 {
			wrong.Add("voters", ": write 3 or 5. The cluster chooses which machines vote")
		}
		o.VoterCount, o.Voters = count, nil
	}
	switch text := o.member.replaceAfter; {
	case text == "off":
		o.ReplaceAfter = -1
	case f.Changed("replace-after"):
		if o.ReplaceAfter, _ = period.ParseDuration(text); o.ReplaceAfter <= 0 {
			wrong.Add("replace-after", " %q: write a duration, such as 10m, or off", text)
		}
	}
	if f.Changed("invitation-file") && o.Invitation == "" {
		// A member needs the invitation only if all the members that it knew are gone.
		if err := o.readInvitation(); o.member.info.State != join.Joined {
			wrong = append(wrong, err)
		}
	}
	return errors.Join(append(wrong, withoutSerf(cmd))...)
}

// withoutInvitation refuses the flags of a member where the peers are listed.
func withoutInvitation(cmd *cobra.Command) error {
	var wrong settings.Problems
	for _, flag := range []string{"invitation-file", "no-vote", "replace-after"} {
		if cmd.Flags().Changed(flag) {
			wrong.Add(flag, " is for a cluster from conch init, and does not go with a list of peers or with --join")
		}
	}
	return errors.Join(wrong...)
}

// readInvitation reads the file of --invitation-file.
func (o *Options) readInvitation() error {
	text, err := plain.ReadFile(o.member.invitationFile, maxInvitation)
	if err != nil { // This is no bad usage, because the file may come yet.
		return &settings.FlagError{Flag: "invitation-file", What: fmt.Errorf(": %w", err)}
	}
	if _, err := o.useInvitation(string(plain.Text(text))); err != nil {
		return settings.WrongFlag("invitation-file", ": %w", err)
	}
	return nil
}

func (o *Options) useInvitation(text string) (invite.Invitation, error) {
	invitation, err := invite.Parse(text)
	if err == nil {
		o.Invitation, o.member.invitation = text, invitation
	}
	return invitation, err
}

// choosePorts gives a new member its ports, and reserves them until releasePorts. With trial, it
// looks for others if the default ones are taken.
func (o *Options) choosePorts(trial bool) error {
	info := o.member.info
	if info.State == join.Joined {
		return nil
	}
	o.Advertise = cmp.Or(o.Advertise, info.Addr) // An interrupted join may have recorded it.
	host, port := splitAddr(o.Advertise)
	fixed := port != "" || o.Listen != "" || o.member.invitation.Founds()
	if host == "" && !fixed && trial {
		host = hostTowards(o.member.invitation.Addrs)
	}
	for offset := 0; ; offset++ {
		client := cmp.Or(o.serve, net.JoinHostPort(o.listenHost(host), strconv.Itoa(clientPort+offset)))
		l, err := net.Listen("tcp", client)
		peer := net.JoinHostPort(o.listenHost(host), strconv.Itoa(peerPort+offset))
		if err == nil && !fixed {
			if err = checkFree(peer); err != nil {
				l.Close()
			}
		}
		switch {
		case err == nil:
			o.member.reserved = l
			o.ClientAddr = cmp.Or(o.serve, ":"+strconv.Itoa(clientPort+offset))
			switch {
			case fixed || offset == 0:
			case host != "":
				o.Advertise = net.JoinHostPort(host, strconv.Itoa(peerPort+offset))
			default:
				o.Listen = peer
			}
			return nil
		case !isInUse(err):
			return exit.Usage("%w. Give an address of this machine or, if addresses are translated, add --listen :%d", err, peerPort)
		case !trial || offset == trialPorts-1:
			return fmt.Errorf("%w. For a second peer on this machine, give it --dir and --name. To choose the ports, use --listen and --serve", err)
		}
	}
}

func (o *Options) releasePorts() {
	if l := o.member.reserved; l != nil {
		o.member.reserved = nil
		l.Close()
	}
}

// listenHost returns the host on which a member listens if others reach it at host. For a DNS
// name, whose address may change, that is "", which means all addresses.
func (o *Options) listenHost(host string) string {
	if listen := cmp.Or(o.Listen, o.member.info.Listen); listen != "" {
		host, _ = splitAddr(listen)
	} else if _, err := netip.ParseAddr(host); err != nil {
		return ""
	}
	return host
}

// completeServe opens the client port that the member has announced.
func (o *Options) completeServe() error {
	if err := o.inspect(); err != nil {
		return err
	}
	if host, port := splitAddr(o.member.info.ClientAddr); o.serve == "" && port != "" {
		o.serve = net.JoinHostPort(o.listenHost(host), port)
	}
	return nil
}

// joinAsMember starts the peer of a member. With an invitation it may have to wait for the
// cluster first, and tells the service manager so.
func (o *Options) joinAsMember(ctx context.Context, manager *notifier) (*conch.Peer, error) {
	defer o.releasePorts()
	if err := o.choosePorts(true); err != nil {
		return nil, err
	}
	if o.Invitation != "" {
		defer manager.extendStart("joining its cluster")()
	}
	peer, err := conch.Join(ctx, o.Config)
	switch {
	case errors.Is(err, conch.ErrRemoved):
		return nil, exit.With(exit.Removed, errors.New(o.farewell()))
	case isAbout(err, "Invitation", "Name"): // A restart does not help.
		return nil, exit.With(exit.Misused, o.ofFlag(err))
	case err != nil:
		return nil, o.ofFlag(err)
	}
	if err := o.completeServe(); err != nil {
		return nil, errors.Join(err, peer.Close())
	}
	return peer, nil
}

// ended turns the end of a member that was removed into a message. That is no failure, but a
// service manager needs the exit code to know that a restart is useless.
func (o *Options) ended(err error, manager *notifier, out *lines) error {
	switch {
	case !errors.Is(err, conch.ErrRemoved):
		return err
	case manager != nil:
		return exit.With(exit.Removed, errors.New(o.farewell()))
	}
	out.printf("%s.", o.farewell())
	return nil
}
