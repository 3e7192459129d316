package peer

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sort"
	"strings"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/discovery/serf"
	"github.com/conchlock/conch/internal/invite"
	"github.com/conchlock/conch/internal/local"
)

// Options are the flags of conch peer.
type Options struct {
	conch.Config
	peersFile string
	peers     []string
	gossip    serf.Source
	network   string
	trace     bool
	logFormat string
	logLevel  string
	socket    string
	mode      string // of the socket's file
	serve     string
	rules     string // the file that has them
	admin     adminOptions
	config    config
	section   sectionOptions
	member    memberOptions
}

// AddCluster adds the flags that say which peer this is, and of which cluster.
func (o *Options) AddCluster(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.Name, "name", "", "this peer's name")
	f.StringVar(&o.peersFile, "peers-file", "", "file with one peer per line, NAME HOST:PORT")
	f.StringArrayVar(&o.peers, "peer", nil, "a peer, NAME=HOST:PORT; repeat it for every peer, including this one")
	o.addSerf(f)
	f.StringSliceVar(&o.Voters, "voters", nil, "the peers whose votes count, such as a,b,c; the same at all peers; see conch voters to change them (default: all peers; required with --join)")
	f.StringVar(&o.Listen, "listen", "", "address to listen on (default: this peer's address in the list of peers; with --join, port 7400 on all addresses)")
	f.StringVar(&o.Advertise, "advertise", "", "address at which the other peers reach this one, if addresses are translated or this machine has several; only announced with --join, as the others otherwise use their own lists")
	f.StringVar(&o.Algorithm, "algorithm", "", fmt.Sprintf("%s; the same at all peers (default %s)", roster.Choices(), roster.Default))
	f.StringVar(&o.Cluster, "cluster", "", "name of the cluster; peers of other clusters are refused (default conch)")
	f.DurationVar(&o.TTL, "ttl", 0, "how long a lease lasts unless it is renewed, and how soon a dead peer is noticed; the same at all peers (default 5s)")
	f.DurationVar(&o.Tuning.Linger, "linger", 0, "how long an unused lock stays with the peer that held it last; at most a third of the TTL (default a quarter)")
	f.Int64Var(&o.Tuning.Drift, "drift", 0, "the largest difference between the clock rates of two machines, in parts per million; the same at all peers (default 1000)")
	f.StringVar(&o.Dir, "dir", "", "directory for state that must survive a restart; each peer needs its own")
	settings.AddTLS(f, &o.TLS)
	f.BoolVar(&o.TLS.Optional, "tls-optional", false, "also talk to peers without TLS, while a running cluster changes to it")
	cmd.RegisterFlagCompletionFunc("algorithm", cobra.FixedCompletions(roster.Names(), cobra.ShellCompDirectiveNoFileComp))
	cmd.MarkFlagsMutuallyExclusive("peers-file", "peer", "join")
	cmd.MarkFlagsMutuallyExclusive("peers-file", "peer", "serf-addr")
}

// VerifyCluster looks at the flags of AddCluster, for a command that has no others of conch
// peer.
func (o *Options) VerifyCluster(cmd *cobra.Command) error {
	o.logFormat, o.logLevel = "text", "warn"
	return o.verify(cmd)
}

// verify looks at what the flags say, first at each, then at how they fit together. What
// it finds is bad usage: it will not be better next time.
func (o *Options) verify(cmd *cobra.Command) error {
	if err := o.complete(cmd); err != nil {
		return err
	}
	if err := o.readPeers(); err != nil {
		return err
	}
	var wrong *conch.ConfigError
	switch err := o.Config.Check(); {
	case errors.As(err, &wrong) && wrong.Field == "TLS":
		return o.ofFlag(err) // no wrong usage: the files may come yet
	case err != nil:
		return exit.With(exit.Misused, o.ofFlag(err))
	}
	o.warnIgnored(cmd)
	return nil
}

// readPeers reads the files from which the peers are found.
func (o *Options) readPeers() error {
	if o.member.on {
		return nil
	}
	switch _, err := o.Discovery.Peers(); {
	case err == nil:
		return nil
	case o.peersFile == "":
		return &settings.FlagError{Flag: "keyring", What: fmt.Errorf(": %w", err)} // no wrong usage: the file may come yet
	default:
		return settings.WrongFlag("peers-file", ": %w", err)
	}
}

// check finds what is wrong with single flags, all of it.
func (o *Options) check(cmd *cobra.Command) error {
	wrong := o.section.check(cmd)
	if !o.member.on || cmd.Flags().Changed("name") {
		wrong.Check("name", algo.PeerName(o.Name).Check())
	}
	for _, name := range o.Voters {
		wrong.Check("voters", algo.PeerName(name).Check())
	}
	most := cmp.Or(o.TTL, conch.DefaultTTL) / 3
	switch {
	case o.TTL != 0 && o.TTL < conch.MinTTL:
		wrong.Add("ttl", " %s: the minimum is %s", o.TTL, conch.MinTTL)
	case o.Tuning.Linger < 0 || o.Tuning.Linger > most:
		wrong.Add("linger", " %s: at most a third of the TTL, %s", o.Tuning.Linger, most)
	}
	if o.Tuning.Drift < 0 || o.Tuning.Drift > conch.MaxDrift {
		wrong.Add("drift", " %d: from 1 to %d parts per million", o.Tuning.Drift, conch.MaxDrift)
	}
	if o.Algorithm != "" {
		if _, err := roster.New(o.Algorithm); err != nil {
			wrong.Add("algorithm", ": %w", err)
		}
	}
	if o.Listen != "" {
		if _, _, err := net.SplitHostPort(o.Listen); err != nil {
			wrong.Add("listen", " %q: write HOST:PORT", o.Listen)
		}
	}
	if _, err := socketMode(o.mode); err != nil {
		wrong.Add("socket-mode", ": %w", err)
	}
	if o.serve != "" {
		wrong.Check("serve", local.CheckTCP(o.serve, o.member.on || o.TLS != (conch.TLS{})))
	}
	if _, _, err := o.readRules(); err != nil {
		wrong = append(wrong, wrongRules(err))
	}
	wrong = append(wrong, o.admin.check(cmd))
	if addr := o.Advertise; addr != "" {
		if o.member.on {
			addr = invite.WithPort(addr, invite.DefaultPort)
		}
		wrong.Check("advertise", discovery.CheckAddr(addr))
	}
	return errors.Join(wrong...)
}

// complete turns flags into the configuration.
func (o *Options) complete(cmd *cobra.Command) error {
	if o.member.on && !cmd.Flags().Changed("log-level") {
		o.logLevel = memberLogLevel
		o.member.calm = !cmd.Flags().Changed("log-format") && !exit.JSON(cmd)
	}
	var err error
	o.Logger, err = newLogger(cmd.ErrOrStderr(), o.logFormat, o.logLevel)
	if o.member.calm {
		o.Logger = slog.New(calmHandler{out: cmd.ErrOrStderr()})
	}
	if o.member.on {
		return errors.Join(o.completeMember(cmd), o.check(cmd), o.completeTrace(), err)
	}
	unfit := o.completeTLS(cmd) // first: other flags depend on it
	return errors.Join(o.check(cmd), o.completeDiscovery(cmd), withoutInvitation(cmd), o.completeTrace(), unfit, err)
}

// completeDiscovery says how the peers are found.
func (o *Options) completeDiscovery(cmd *cobra.Command) error {
	switch {
	case o.peersFile != "":
		o.Discovery = discovery.File(o.peersFile)
	case len(o.peers) > 0:
		o.Discovery = discovery.Flags(o.peers)
		if err := o.checkPeers(); err != nil {
			return errors.Join(withoutSerf(cmd), err)
		}
	case cmd.Flags().Changed("peers-file"):
		return settings.WrongFlag("peers-file", ": name the file")
	case cmd.Flags().Changed("peer"):
		return settings.WrongFlag("peer", ": name at least one, including this one, as in a=10.0.0.1:7400")
	default:
		return o.completeSerf()
	}
	return withoutSerf(cmd)
}

// checkPeers finds the first --peer that is wrong, by itself or beside those before it.
func (o *Options) checkPeers() error {
	check := func(n int) error {
		_, err := discovery.Flags(o.peers[:n]).Peers()
		return err
	}
	if check(len(o.peers)) == nil {
		return nil
	}
	i := sort.Search(len(o.peers), func(i int) bool { return check(i+1) != nil })
	name, _, _ := strings.Cut(o.peers[i], "=")
	return exit.With(exit.Misused, &settings.FlagError{Flag: "peer", Peer: name, What: fmt.Errorf(" %q: %w", o.peers[i], errors.Unwrap(check(i+1)))})
}

// completeTrace says where the trace is.
func (o *Options) completeTrace() error {
	if o.trace && o.TraceDir == "" {
		if o.TraceDir = o.Dir; o.Dir == "" {
			return settings.WrongFlag("trace", " needs --trace-dir or --dir")
		}
	}
	return nil
}
