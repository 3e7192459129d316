package statedir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/conchlock/conch/internal/text/words"
)

// Advice says which state the machine is in, and what makes it a member whose peer runs.
func (d Dir) Advice() string {
	if reason := d.Waiting(); reason != "" && (d.State == New || d.State == Joining || d.State == Member) {
		return "the peer is waiting to start: " + reason
	}
	if d.Local && d.State != Member {
		return "this machine's local cluster has ended, or has lost its state. To start a new one, run " + d.Command("init --local")
	}
	join := "get an invitation with conch invite at a member, and run " + d.Command("join")
	switch d.State {
	case Founding:
		return "conch init has not finished on this machine: wait for it or, if it was interrupted, run " + d.Command("init") + " again"
	case Joining:
		return "this machine has not finished joining its cluster: if conch join is still running, wait for it; otherwise run " + d.Command("join") + " again or, to give up, " + d.Command("leave")
	case Member:
		if d.Path != ServiceDir && d.Path != "" && !d.isDefault() { // The directory does not say who runs its peer.
			return "this machine's peer is not running: if it is still starting, wait a few seconds; if a program embeds it, start that program; otherwise start it with " + d.Command("peer")
		}
		return "this machine's peer is not running: if it is still starting, wait a few seconds; otherwise start it with " + d.Command("peer")
	case Removed:
		if d.LockedOut {
			return fmt.Sprintf("%[1]s was removed from its cluster, or another machine, such as a copy of this one, has taken its place. So its peer does not run. "+
				"If a member still lists %[1]s, stop that other machine, and run conch remove %[1]s at the member. To join again, %[2]s. "+
				"If no member has a majority, keep this directory, and see conch voters recover --help", d.Name, join)
		}
		return fmt.Sprintf("%s has left its cluster or was removed from it, so its peer does not run. To join again, %s. To start a new cluster, run %s",
			cmp.Or(d.Name, "this machine"), join, d.Command("init"))
	case Stateless:
		return fmt.Sprintf("the member %s has lost %s. To join again, %s. If its cluster is gone for good, run %s",
			d.Name, filepath.Join(d.Path, StateFile), join, d.Command("leave"))
	case Damaged:
		return fmt.Sprintf("%s is %s. If you have an intact copy, put it back. Otherwise %s. If the cluster has no other member, end it with %s",
			filepath.Join(d.Path, KeysFile), d.Damage, join, d.Command("leave"))
	case ByHand:
		start := "its own flags or configuration file"
		if d.Path == ServiceDir {
			start = d.Command("peer")
		}
		return fmt.Sprintf("%s has the state of a peer, but no %s. If that peer was set up by hand, start it with %s. Otherwise %s", d.Path, KeysFile, start, join)
	case New:
	}
	if d.isDefault() { // The user may have left out sudo, or may not know of the service.
		switch service, err := Seen(ServiceDir); {
		case errors.Is(err, fs.ErrPermission):
			return "this machine has the service conch, whose state only root can see: run sudo conch status"
		case service.State != New && service.State != ByHand:
			return service.Advice()
		}
	}
	return d.adviseNew()
}

// adviseNew is Advice for a directory without any state.
func (d Dir) adviseNew() string {
	setUp := fmt.Sprintf("%s to start a cluster, or %s to join one", d.Command("init"), d.Command("join"))
	strays := d.Strays()
	if len(strays) == 0 {
		return "this machine is not set up: run " + setUp
	}
	var members []string
	for _, s := range strays {
		member := fmt.Sprintf("the member %s at %s", s.Name, s.Addr)
		if s.State == Damaged {
			member = "a damaged member"
		}
		members = append(members, s.Path+" has "+member)
	}
	old := "DIR"
	if len(strays) == 1 {
		old = words.ForShell(strays[0].Path)
	}
	return fmt.Sprintf("this machine has no state under its host name, but %s. If that is this machine under an earlier name, run ln -s %s %s and repeat this command. "+
		"Otherwise run %s to join a cluster, or conch init --dir %[3]s to start another one",
		strings.Join(members, ", and "), old, words.ForShell(d.Path), d.Command("join"))
}

// Advertise says how to restart the directory's peer with a new address.
func (d Dir) Advertise(addr string) string {
	if d.Path == ServiceDir {
		return fmt.Sprintf("put advertise = %q into %s, and run sudo systemctl restart conch", addr, ServiceFile)
	}
	return "stop the peer, and run " + d.Command("peer --advertise "+words.ForShell(addr))
}

// Command returns the command line that runs a subcommand of conch for this directory.
func (d Dir) Command(args string) string {
	switch {
	case d.Path == ServiceDir && args == "peer":
		return "sudo systemctl enable --now conch"
	case d.Path == ServiceDir:
		return "sudo conch " + args
	case d.Path == "" || d.isDefault():
		return "conch " + args
	case args == "leave" || args == "invite": // They ask a peer.
		return "CONCH_ADDR=" + words.ForShell("unix:"+filepath.Join(d.Path, filepath.Base(ServiceSocket))) + " conch " + args
	}
	return "conch " + args + " --dir " + words.ForShell(d.Path)
}
