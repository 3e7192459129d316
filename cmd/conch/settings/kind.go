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
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/sys/outfile"
	"github.com/conchlock/conch/internal/sys/statedir"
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
	d, err := Inspect(l.Dir, false)
	if err != nil {
		return err
	}
	l.Dir = d.Path
	p.Info, err = join.Inspect(l.Dir)
	switch {
	case l.Enrolls:
	case err != nil || d.State == statedir.Damaged:
		return cmp.Or(err, errors.New(d.Advice()))
	case d.State == statedir.Removed:
		return Removed(d.Path, d.Name)
	case d.State == statedir.Member || l.has("invitation-file"):
	case d.State != statedir.New && d.State != statedir.ByHand:
		return exit.Usage("%s", d.Advice())
	case file != "":
		return exit.Usage(`%s: the peers are missing: run conch init or conch join first, or write [peers] and then one peer per line, as in a = "10.0.0.1:7400"`, file)
	default:
		return exit.Usage("%s is not the state directory of a cluster member; %s. For a peer with a list of peers, give --name and --peer, --peers-file or --join", l.Dir, d.Advice())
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

// Inspect returns the state of a directory, which is the default one for "". If thorough, it also checks
// the keys against the state file, which takes seconds while the peer runs.
func Inspect(dir string, thorough bool) (d statedir.Dir, err error) {
	if dir == "" {
		if dir, err = statedir.Default(); err != nil {
			return d, exit.Usage("%w: name a state directory with --dir", err)
		}
	}
	if d, err = statedir.Inspect(dir); err == nil && (thorough || d.State == statedir.ByHand) {
		d, _, err = join.Examine(dir)
	}
	if err != nil {
		return d, &FlagError{Flag: "dir", What: fmt.Errorf(": %w", err)}
	}
	return d, nil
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
func Removed(dir, name string) error {
	d, _ := statedir.Inspect(dir) // If that fails, the usual advice applies.
	return exit.With(exit.Removed, errors.New(statedir.Dir{Path: dir, State: statedir.Removed, Name: name, Local: d.Local, LockedOut: d.LockedOut}.Advice()))
}
