package peer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/tomlfile"
)

// These are the names and places that packaging/systemd/conch.service uses.
const (
	serviceUnit   = "conch.service"
	serviceUser   = "conch"
	serviceDir    = "/var/lib/conch"
	serviceSocket = "/run/conch/conch.sock"
	serviceConfig = "/etc/conch/conch.toml"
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
		err = errors.New(oneLine(strings.TrimSpace(string(failed.Stderr))))
	}
	if err != nil {
		return "", fmt.Errorf("systemctl %s: %w", args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}

// readConfig reads the configuration file of the service, without the example that the package
// has put there. It refuses a file that describes a cluster that was set up by hand.
func (*systemService) readConfig(c *config, flags *pflag.FlagSet) error {
	text, err := tomlfile.Read(serviceConfig)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	c.path, c.text = serviceConfig, withoutExample(text)
	if wrong := c.parse(c.text, flags); len(wrong) > 0 {
		return exit.Usage("%w", errors.Join(wrong...))
	}
	if listsPeers(flags) {
		return exit.Usage("nothing was changed: %s lists the peers of a cluster that was set up by hand. "+
			"If that cluster is not in use any more, remove name and the peers from the file, and empty %s", serviceConfig, serviceDir)
	}
	return nil
}

// withoutExample removes the example of a cluster from packaging/conch.toml. The package keeps
// shipping it, because dpkg interrupts an upgrade if that file has changed.
func withoutExample(text []byte) []byte {
	const peers = "[peers]\na = \"a.example.org:7400\"\nb = \"b.example.org:7400\"\nc = \"c.example.org:7400\"\n"
	before, after, found := strings.Cut(string(text), peers)
	if !found || strings.TrimSpace(after) != "" {
		return text
	}
	lines := slices.DeleteFunc(strings.Split(before, "\n"), func(line string) bool {
		return line == `name = "a"` || line == "# managed = true" ||
			strings.HasPrefix(line, "# To change the voters") || strings.HasPrefix(line, "# All peers, the same at each.")
	})
	before = strings.Replace(strings.Join(lines, "\n"), " Only the name differs between peers.", "", 1)
	return []byte(strings.TrimRight(before, "\n") + "\n")
}

// asItsUser calls f with the rights of the service, so that the service can use the files that f
// makes, and cannot lead root astray with links. It creates the state directory first.
func (s *systemService) asItsUser(f func() error) error {
	if s == nil {
		return f()
	}
	if err := os.Mkdir(serviceDir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := os.Chown(serviceDir, s.uid, s.gid); err != nil {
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
