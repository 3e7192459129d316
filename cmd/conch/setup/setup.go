// Package setup has conch init and conch join. Both make the machine a member first, and then start its
// peer in the same way as every later start.
package setup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/internal/sys/acl"
	"github.com/conchlock/conch/internal/sys/outfile"
	"github.com/conchlock/conch/internal/sys/statedir"
)

// Runner runs a peer in the foreground, as conch peer does.
type Runner func(*cobra.Command, settings.Peer) error

// setup is a run of conch init or conch join.
type setup struct {
	run     Runner
	founds  bool
	noStart bool
	wait    time.Duration
	patient bool // --wait was not given, so a long TTL extends it.

	out      *show.Lines
	service  *systemService // nil if the peer runs in the foreground
	dir      string
	state    statedir.Dir // of dir, before the command has changed it
	info     join.Info    // what dir says
	request  settings.Request
	settings settings.Peer
	note     settings.Unfinished // of this run
	changed  bool                // The command has changed the member or its settings.
}

const whereItRuns = "If you are root and the systemd service of Conch is installed, the command enables and starts\n" +
	"that service. Otherwise, or with --dir, the peer runs in the foreground until you stop it, and\n" +
	"conch peer starts it again."

// addFlags gives a command its flags of conch peer, with descriptions that fit a new member.
func (s *setup) addFlags(cmd *cobra.Command, usages map[string]string) {
	usages["name"] = "this machine's name in the cluster (default: its host name)"
	usages["dir"] = "state directory; give each peer its own to run several on one machine, and they pick free ports (default: ~/.conch/HOSTNAME, or " + settings.ServiceDir + " for the service)"
	usages["listen"] = "address to listen on for other peers, if it differs from --advertise, as in :7400"
	usages["serve"] = "address to listen on for clients on other machines, HOST:PORT (default: port 7420)"
	usages["socket"] = "Unix socket for clients on this machine (default: conch.sock in the state directory)"
	usages["admin"] = "serve /metrics, /healthz, /readyz and the page /ui/ at this address, HOST:PORT (default: off)"
	usages["log-level"] = "what to log: info (events, but no renewals), warn, error, or off"
	for _, flag := range settings.SetupFlags(s.founds) {
		flag.Usage = cmp.Or(usages[flag.Name], flag.Usage)
		cmd.Flags().AddFlag(flag)
	}
	cmd.Flags().BoolVar(&s.noStart, "no-start", false, "only make this machine a member, and do not start its peer")
	exit.AddEvents(cmd, "print events on stdout, one JSON object per line")
}

// prepare finds the service and the state directory.
func (s *setup) prepare(cmd *cobra.Command) (err error) {
	s.out = &show.Lines{Out: cmd.OutOrStdout(), JSON: exit.JSON(cmd)}
	s.request = settings.From(cmd)
	s.request.Enrolls = true
	if s.dir = s.request.Given.Value("dir"); s.dir == "" {
		if s.service, err = findService(cmd); err != nil {
			return err
		}
	}
	if s.service != nil {
		s.dir, s.request.File = settings.ServiceDir, settings.ServiceFile
	}
	if err := s.inspect(); err != nil {
		return err
	}
	s.note = settings.Unfinished{Command: cmd.Name(), Given: s.request.Given}
	s.note.Unsaved, err = s.request.Given.Kept()
	return err
}

// inspect reads the state of the machine.
func (s *setup) inspect() (err error) {
	if s.state, err = settings.Inspect(s.dir, !s.running()); err != nil {
		return err
	}
	s.dir = s.state.Path
	s.request.Given["dir"] = []string{s.dir}
	s.info, _ = join.Inspect(s.dir) // The state tells of damage.
	if s.state.State == statedir.Damaged {
		s.info = join.Info{}
	}
	return nil
}

// running reports whether the machine's peer answers at its socket.
func (s *setup) running() bool { return inbound.Serves(s.socket()) }

func (s *setup) socket() string {
	if s.service != nil {
		return serviceSocket
	}
	dir := s.dir
	if dir == "" {
		dir, _ = statedir.Default() // Inspect reports that error.
	}
	return cmp.Or(s.settings.Socket, filepath.Join(dir, local.SocketName))
}

// load reads and checks the settings, with the rights that the peer will have.
func (s *setup) load(cmd *cobra.Command) error {
	err := s.service.asItsUser(func() (err error) {
		if s.settings, err = settings.Load(s.request); err != nil {
			return err
		}
		s.settings.Info = s.info // It is empty if the keys cannot be trusted.
		return s.settings.CheckStart()
	})
	if err != nil {
		return err
	}
	if s.service != nil {
		return s.service.checkSandbox(cmd.Context(), s.settings)
	}
	if err := inbound.CheckSocket(s.settings.SocketPath()); err != nil {
		return exit.Usage("%w with --dir or --socket", err)
	}
	return nil
}

// enroll lets enter make the state directory a member's, and saves the settings that later starts need.
func (s *setup) enroll(cmd *cobra.Command, enter func(context.Context) error) error {
	wasMember, created := s.info.State == join.Joined, outfile.MissingDirs(s.dir)
	err := s.service.asItsUser(func() (err error) {
		if s.settings, err = s.settings.WithPorts(s.service == nil && (cmd.Flags().Changed("dir") || cmd.Flags().Changed("name"))); err != nil {
			return err
		}
		if err := acl.MakeDir(s.dir); err != nil {
			return err
		}
		if !wasMember { // A member can go on with its earlier settings.
			if err := s.note.Write(s.dir); err != nil {
				return err
			}
		}
		if err := join.Reuse(s.state, func() error { return enter(cmd.Context()) }); err != nil {
			return s.settings.Explain(err)
		}
		before := s.info
		s.info, err = join.Inspect(s.dir)
		s.changed = s.state.State != statedir.Member || s.info != before
		return err
	})
	if err == nil {
		return s.keepSettings()
	}
	if info, _ := join.Inspect(s.dir); info.State != join.Joined || s.state.State == statedir.Damaged {
		settings.FinishSetup(s.dir)
		for _, dir := range created {
			_ = os.Remove(dir) // It stays if it has the key of a join that can be repeated.
		}
	}
	if cmd.Context().Err() != nil {
		return exit.Interrupted(cmd.Context(), fmt.Errorf("interrupted; it is safe to run conch %s again", cmd.Name()))
	}
	return err
}

func (s *setup) releasePorts() {
	if s.settings.Reserved != nil {
		_ = s.settings.Reserved.Close() // The peer may have closed it.
	}
}

func (s *setup) alreadyMember() string {
	return fmt.Sprintf("nothing was changed: this machine is already the member %s of a cluster, with its state in %s", s.info.Name, s.dir)
}

// start starts the peer of a member, as a service or in the foreground.
func (s *setup) start(cmd *cobra.Command) error {
	switch {
	case s.noStart:
		s.out.Printf("Start its peer with: %s", s.state.Command("peer"))
		settings.FinishSetup(s.dir)
		return nil
	case s.service != nil:
		s.releasePorts()
		if err := s.service.start(cmd.Context()); err != nil {
			return err
		}
		s.out.Printf("The service conch is running, and starts at boot. To see the cluster, run conch status.")
		return nil
	}
	s.out.Printf("The peer runs until you press Ctrl-C. Start it again with: %s", s.state.Command("peer"))
	if path := s.settings.SocketPath(); path != "" && !local.IsDefault(path) {
		if abs, err := filepath.Abs(path); err == nil {
			s.out.Printf("Commands reach it after: %s", local.SetAddr(local.UnixPrefix+abs))
		}
	}
	later, err := settings.Load(settings.Request{Given: settings.Given{"dir": {s.dir}}, JSON: s.request.JSON, Log: s.request.Log})
	if err != nil {
		return err
	}
	later.Reserved = s.settings.Reserved
	return s.run(cmd, later)
}
