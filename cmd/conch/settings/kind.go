package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/join"
	"github.com/conchlock/conch/internal/local"
	"github.com/conchlock/conch/internal/outfile"
)

func (l *loader) has(flags ...string) bool { return slices.ContainsFunc(flags, l.flags.Changed) }

// findsPeers reports whether the settings say who the peers are. Those of a member do not.
func (l *loader) findsPeers() bool { return l.has("peers-file", "peer", "join", "serf-addr") }

// recognize decides the kind of the peer. It fails if the peer has no cluster at all.
func (l *loader) recognize() (err error) {
	p, file := &l.peer, l.peer.File.Path
	if l.findsPeers() || l.ForJobs {
		if p.Kind = Gossiping; l.has("peers-file", "peer") {
			p.Kind = Listed
		}
		switch {
		case l.has("name"):
			return nil
		case file != "":
			return exit.Usage(`%s: name is missing: write the name of this peer, as in name = "a"`, file)
		}
		return exit.Usage("give this peer's name with --name NAME")
	}
	p.Kind = Joined
	if l.Dir, p.Info, err = Inspect(l.Dir); err != nil {
		return err
	}
	switch state := p.Info.State; {
	case l.Enrolls:
	case state == join.Removed:
		return Removed(cmp.Or(l.Name, p.Info.Name))
	case state == join.Joined || l.has("invitation-file"):
	case state == join.Joining:
		return exit.Usage("this machine has not finished joining its cluster: run conch join again")
	case file != "":
		return exit.Usage(`%s: the peers are missing: run conch init or conch join first, or write [peers] and then one peer per line, as in a = "10.0.0.1:7400"`, file)
	default:
		return exit.Usage("%s is not the state directory of a cluster member. Start a cluster with conch init, join one with conch join INVITATION, "+
			"or give --name and a list of peers: --peer, --peers-file or --join", l.Dir)
	}
	err = l.readMemberFile()
	if l.Enrolls || l.invitationFile != "" {
		p.Kind = Invited
	}
	return err
}

// readMemberFile reads the usual configuration file of a member, unless another one was given.
func (l *loader) readMemberFile() error {
	file := cmp.Or(l.Request.File, filepath.Join(l.Dir, FileName))
	if _, err := os.Stat(file); l.peer.File.Path != "" || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if wrong := l.peer.File.read(file, l.flags); len(wrong) > 0 {
		return exit.Usage("%w", errors.Join(wrong...))
	}
	if file == ServiceFile && l.findsPeers() {
		return exit.Usage("nothing was changed: %s lists the peers of a cluster that was set up by hand, or of an example. "+
			"If that cluster is not in use, remove name and the peers from the file, and empty %s", ServiceFile, ServiceDir)
	}
	return nil
}

// Inspect returns a state directory, which is the default one for "", and what it says about its member.
func Inspect(dir string) (_ string, info join.Info, err error) {
	if dir == "" {
		if dir, err = local.DefaultDir(); err != nil {
			return "", info, exit.Usage("%w: name a state directory with --dir", err)
		}
	}
	if info, err = join.Inspect(dir); err != nil {
		return dir, info, &FlagError{Flag: "dir", What: fmt.Errorf(": %w", err)}
	}
	return dir, info, nil
}

// checkOwner keeps a member that runs as root out of another user's directory. That user could take
// the keys, and make root write anywhere, through links or the configuration file.
func (l *loader) checkOwner() error {
	if _, err := os.Stat(l.Dir); err != nil || l.peer.Kind < Invited || os.Geteuid() != 0 {
		return nil
	}
	if owner := outfile.OwnerOf(l.Dir); owner.LockedOut() {
		return exit.Usage("%s belongs to user %d, and root does not run a member in another user's directory: run this command as that user, or give the directory to root", l.Dir, owner.UID)
	}
	return nil
}

// Removed returns the error that ends the peer of a machine that is no longer a member.
func Removed(name string) error {
	return exit.With(exit.Removed, fmt.Errorf("%s has left its cluster or was removed from it, so its peer does not run. "+
		"To join again, get an invitation with conch invite at a member, and run conch join here", name))
}
