package setup

import (
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/peer"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/text/tomlfile"
)

func TestMain(m *testing.M) { conchtest.Main(m, func() { exit.Main(program()) }) }

// program is conch with the commands that set a machine up and run its peer.
func program() *cobra.Command {
	root := &cobra.Command{Use: "conch"}
	root.AddCommand(Init(peer.Run), Join(peer.Run), peer.Command())
	return root
}

// Bad input is refused with its cause, leaves no file behind, and never shows an invitation.
func TestSetupRefuses(t *testing.T) {
	t.Parallel()
	files := t.TempDir()
	once := invite.New([]string{"127.0.0.1:1"}, [32]byte{1}, false, time.Now()).Encode()
	reusable := invite.New([]string{"127.0.0.1:1"}, [32]byte{1}, true, time.Now()).Encode()
	vars := map[string]string{"ONCE": once, "REUSABLE": reusable, "CUT": once[:len(once)-9], "FILE": filepath.Join(files, "invitation"), "EMPTY": filepath.Join(files, "empty")}
	vars["CREDENTIAL"] = "conch-client-1." + once[len("conch-invite-"):]
	for name, text := range map[string]string{"FILE": once + "\n", "EMPTY": ""} {
		if err := os.WriteFile(vars[name], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for line, want := range map[string]string{
		"init $ONCE":                                   "use conch join",
		"init --advertise 127.0.0.1 --voters 4":        "--voters: a cluster keeps 3 or 5",
		"init --advertise 127.0.0.1 --voters a,b,c":    "--voters: write 3 or 5",
		"init --advertise 127.0.0.1 --replace-after 0": "or off",
		"init --advertise 127.0.0.1 --name Web_1":      "--name",
		"init --advertise 127.0.0.1 --name $ONCE":      "--name has taken the invitation",
		"init --advertise 127.0.0.1:0":                 "--advertise",
		"init --local --advertise 127.0.0.1":           "--advertise does not go with a local cluster",
		"init --local --listen :7400":                  "--listen does not go with a local cluster",
		"init --local --voters 3":                      "--voters does not go with a local cluster",
		"init --local --serve :7420":                   "only on the loopback",
		"init --local --admin :7430":                   "only on the loopback",
		"init --advertise 127.0.0.1:x":                 "--advertise",
		"init --advertise 127.0.0.1 --rules $FILE":     "--rules",
		"join":                                        "has no invitation",
		"join $CUT":                                   "invitation",
		"join $ONCE web2":                             "not one invitation",
		"join web2 $ONCE":                             "not one invitation",
		"join sudo conch join $REUSABLE":              "--invitation-file",
		"join $CREDENTIAL":                            "CONCH_CREDENTIAL",
		"join $ONCE $ONCE":                            "not one invitation",
		"join $REUSABLE --wait 1s":                    "--invitation-file",
		"join $FILE":                                  "is a file",
		"join $ONCE --invitation-file $FILE":          "not both",
		"join --invitation-file $ONCE":                "name of a file",
		"join --invitation-file $EMPTY":               "--invitation-file",
		"join $ONCE --wait -1s":                       "--wait",
		"peer":                                        "conch init",
		"peer $ONCE":                                  "use conch join",
		"peer --invitation-file $EMPTY":               "--invitation-file",
		"peer --invitation-file $ONCE":                "name of a file",
		"peer --invitation-file $FILE --tls-optional": "makes its own certificates",
		"peer --invitation-file $FILE --name a --peer a=127.0.0.1:7400": "list of peers",
	} {
		dir := filepath.Join(files, "state")
		code, stdout, stderr := conchtest.Run(t, program(), append(strings.Fields(os.Expand(line, func(name string) string { return vars[name] })), "--dir", dir)...)
		if code != exit.Misused || !strings.Contains(stderr, want) || stdout != "" || strings.Contains(stderr, once[20:60]) {
			t.Errorf("conch %s: exit %d, want 64 and %q:\n%s%s", line, code, want, stdout, stderr)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Fatalf("conch %s has created the state directory", line)
		}
	}
}

func TestFailedJoinKeepsARemovedMember(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	dir := t.TempDir()
	keys := `{"format":1,"state":"removed","name":"a","key":"` + strings.Repeat("B", 42) + `A="}`
	if err := os.WriteFile(filepath.Join(dir, join.File), []byte(keys), 0o600); err != nil {
		t.Fatal(err)
	}
	invitation := invite.New([]string{silent.Addr().String()}, [32]byte{1}, false, time.Now()).Encode()
	_, _, stderr := conchtest.Run(t, program(), "join", invitation, "--dir", dir, "--name", "a", "--advertise", "127.0.0.1", "--socket", "none", "--wait", "1ms")
	if after, err := os.ReadFile(filepath.Join(dir, join.File)); string(after) != keys || !strings.Contains(stderr, "gave up") {
		t.Errorf("the keys are %q, %v:\n%s", after, err, stderr)
	}
}

func TestAskHost(t *testing.T) {
	addrs := []machineAddr{{netip.MustParseAddr("10.0.0.1"), "eth0"}, {netip.MustParseAddr("fd00::1"), "eth1"}}
	for typed, want := range map[string]string{"2\n": "fd00::1", "\n3\nyes\n 10.0.0.1\n": "10.0.0.1", "0\n": ""} {
		if host, err := askHost(t.Context(), strings.NewReader(typed), io.Discard, addrs); host != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", typed, host, err, want)
		}
	}
}

// conch init looks for the member where the unit runs it.
func TestServicePlaces(t *testing.T) {
	text, err := os.ReadFile("../../../packaging/systemd/" + serviceUnit)
	if err != nil {
		t.Fatal(err)
	}
	unit := strings.NewReplacer("%S", "/var/lib", "%t", "/run").Replace(string(text))
	for _, want := range []string{
		" peer --config " + settings.ServiceFile + " --dir " + settings.ServiceDir + " --socket " + serviceSocket + " ",
		"\nUser=" + serviceUser + "\n", "\nRestartPreventExitStatus=64 78\n",
	} {
		if !strings.Contains(unit, want) {
			t.Errorf("the unit lacks %q", want)
		}
	}
}

// The file that the package installs sets nothing, and keeps its comments when it gains settings.
func TestServiceConfig(t *testing.T) {
	shipped, err := os.ReadFile("../../../packaging/conch.toml")
	if err != nil {
		t.Fatal(err)
	}
	if _, keys, err := tomlfile.Parse("conch.toml", shipped); err != nil || len(keys) > 0 {
		t.Errorf("the package's file has the keys %v, %v", keys, err)
	}
	text, err := withSettings(append([]byte("admin = ':1'\nadmin-locks = 5\n"), shipped...), map[string]string{"admin": ":2"})
	if want := "admin = ':2'\nadmin-locks = 5\n" + string(shipped); err != nil || string(text) != want {
		t.Errorf("got %v:\n%s", err, text)
	}
}

func TestSandbox(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("systemd runs only on Linux")
	}
	link := filepath.Join(t.TempDir(), "rules.toml")
	if err := os.Symlink("/etc", link); err != nil {
		t.Fatal(err)
	}
	unit := hiddenDirs([]string{"ProtectHome=yes", "PrivateTmp=yes"})
	for _, tt := range []struct {
		path    string
		hidden  []string
		visible bool
	}{
		{"/etc/conch/rules.toml", unit, true},
		{"/homes/rules.toml", unit, true},
		{"/home/dora/rules.toml", unit, false},
		{"/var/tmp/rules.toml", unit, false},
		{"/home/dora/rules.toml", hiddenDirs([]string{"ProtectHome=read-only", "PrivateTmp=yes"}), true},
		{link, []string{"/etc"}, false},
	} {
		if err := checkVisible(tt.path, tt.hidden); (err == nil) != tt.visible {
			t.Errorf("%s without %v: %v", tt.path, tt.hidden, err)
		}
	}
}
