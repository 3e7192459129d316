package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/sys/statedir"
)

// These are the names and places that packaging/systemd/conch.service uses.
const (
	serviceUnit   = "conch.service"
	serviceUser   = "conch"
	serviceSocket = statedir.ServiceSocket
)

// systemService is the installed systemd service. Where that matters, nil means that there is none.
type systemService struct{ uid, gid int }

// findService returns the service if conch init and conch join are to use it, and otherwise nil.
func findService(cmd *cobra.Command) (*systemService, error) {
	if _, err := os.Stat("/run/systemd/system"); err != nil { // See sd_booted(3).
		return nil, nil
	}
	state, err := systemctl(cmd.Context(), "show", "--property=LoadState", "--value", serviceUnit)
	switch {
	case err != nil && os.Geteuid() == 0:
		return nil, fmt.Errorf("%w. To run the peer in the foreground, give it --dir", err)
	case err != nil || state == "not-found":
		return nil, nil
	case os.Geteuid() != 0:
		exit.Warn(cmd, "you are not root, so the peer will run in the foreground. To use the service instead, run sudo conch %s", cmd.Name())
		return nil, nil
	case state != "loaded":
		return nil, fmt.Errorf("%s cannot be started, because it is %s: see systemctl status conch", serviceUnit, state)
	}
	for _, flag := range []string{"socket", "socket-mode"} {
		if cmd.Flags().Changed(flag) {
			return nil, settings.WrongFlag(flag, ": the service has its own, which you can change with systemctl edit conch")
		}
	}
	account, err := user.Lookup(serviceUser)
	if err != nil {
		return nil, fmt.Errorf("the user of %s is missing (%w): run systemd-sysusers", serviceUnit, err)
	}
	uid, badUID := strconv.Atoi(account.Uid)
	gid, badGID := strconv.Atoi(account.Gid)
	return &systemService{uid, gid}, errors.Join(badUID, badGID)
}

func systemctl(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "systemctl", args...).Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok && len(failed.Stderr) > 0 {
		err = errors.New(strings.ReplaceAll(strings.TrimSpace(string(failed.Stderr)), "\n", "; "))
	}
	if err != nil {
		return "", fmt.Errorf("systemctl %s: %w", args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}

// checkSandbox refuses the files that systemd hides from the peer, although its user may read them.
func (*systemService) checkSandbox(ctx context.Context, s settings.Peer) error {
	properties, err := systemctl(ctx, "show", "--property=ProtectHome,PrivateTmp", serviceUnit)
	if err != nil {
		return err
	}
	return s.CheckPaths(func(flag, path string) error {
		if flag == "invitation-file" || flag == "socket" { // The service uses neither.
			return nil
		}
		return checkVisible(path, hiddenDirs(strings.Fields(properties)))
	})
}

// hiddenDirs returns the directories that a service with some properties cannot see. With
// ProtectHome=tmpfs, the operator chooses which of them are visible.
func hiddenDirs(properties []string) (dirs []string) {
	if slices.Contains(properties, "ProtectHome=yes") {
		dirs = append(dirs, "/home", "/root", "/run/user")
	}
	if slices.Contains(properties, "PrivateTmp=yes") || slices.Contains(properties, "PrivateTmp=disconnected") {
		dirs = append(dirs, "/tmp", "/var/tmp")
	}
	return dirs
}

// checkVisible fails if a path, or the file to which its links lead, is in one of the hidden directories.
func checkVisible(path string, hidden []string) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	target, _ := filepath.EvalSymlinks(path) // The file may not exist yet.
	for _, dir := range hidden {
		if strings.HasPrefix(path+"/", dir+"/") || strings.HasPrefix(target+"/", dir+"/") {
			return fmt.Errorf("the service cannot see %s, because systemd hides %s from it: keep files that the peer reads in %s, and those that it writes in %s",
				path, dir, filepath.Dir(settings.ServiceFile), settings.ServiceDir)
		}
	}
	return nil
}

// asItsUser calls f with the rights of the service, so that the service can use the files that f
// makes, and cannot lead root astray with links. It creates the state directory first.
func (s *systemService) asItsUser(f func() error) error {
	if s == nil {
		return f()
	}
	if err := os.Mkdir(settings.ServiceDir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := os.Chown(settings.ServiceDir, s.uid, s.gid); err != nil {
		return err
	}
	return asUser(s.uid, s.gid, f)
}

// start enables the service, and returns when its peer serves.
func (*systemService) start(ctx context.Context) error {
	if _, err := systemctl(ctx, "enable", "--now", "--quiet", serviceUnit); err != nil {
		return fmt.Errorf("this machine is a member, but its peer has not started: %w. See journalctl -u conch", err)
	}
	return nil
}
