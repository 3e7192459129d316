package peer

import (
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/invite"
	"github.com/conchlock/conch/internal/join"
)

// Bad input is refused with its cause, leaves no file behind, and never shows an invitation.
func TestSetupRefuses(t *testing.T) {
	t.Parallel()
	files := t.TempDir()
	once := invite.New([]string{"127.0.0.1:1"}, [32]byte{1}, false, time.Now()).Encode()
	reusable := invite.New([]string{"127.0.0.1:1"}, [32]byte{1}, true, time.Now()).Encode()
	vars := map[string]string{"ONCE": once, "REUSABLE": reusable, "CUT": once[:len(once)-9], "FILE": filepath.Join(files, "invitation"), "EMPTY": filepath.Join(files, "empty")}
	for name, text := range map[string]string{"FILE": once + "\n", "EMPTY": ""} {
		if err := os.WriteFile(vars[name], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for line, want := range map[string]string{
		"init $ONCE":                                   "use conch join",
		"init --advertise 127.0.0.1 --voters 4":        "--voters: write 3 or 5",
		"init --advertise 127.0.0.1 --voters a,b,c":    "--voters: write 3 or 5",
		"init --advertise 127.0.0.1 --replace-after 0": "or off",
		"init --advertise 127.0.0.1 --name Web_1":      "--name",
		"init --advertise 127.0.0.1 --name $ONCE":      "--name has taken the invitation",
		"init --advertise 127.0.0.1:x":                 "--advertise",
		"init --advertise 127.0.0.1 --rules $FILE":     "--rules",
		"join":                               "has no invitation",
		"join $CUT":                          "invitation",
		"join $ONCE $ONCE":                   "give one invitation",
		"join $REUSABLE --wait 1s":           "--invitation-file",
		"join $FILE":                         "is a file",
		"join $ONCE --invitation-file $FILE": "not both",
		"join --invitation-file $ONCE":       "name of a file",
		"join --invitation-file $EMPTY":      "--invitation-file",
		"join $ONCE --wait -1s":              "--wait",
		"peer":                               "conch init",
		"peer $ONCE":                         "use conch join",
		"peer --invitation-file $EMPTY":      "--invitation-file",
		"peer --invitation-file $ONCE":       "name of a file",
		"peer --invitation-file $FILE --tls-optional":                   "makes its own certificates",
		"peer --invitation-file $FILE --name a --peer a=127.0.0.1:7400": "list of peers",
	} {
		dir := filepath.Join(files, "state")
		root := &cobra.Command{Use: "conch"}
		root.AddCommand(Init(), Join(), Command())
		code, stdout, stderr := conchtest.Run(t, root, append(strings.Fields(os.Expand(line, func(name string) string { return vars[name] })), "--dir", dir)...)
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
	root := &cobra.Command{Use: "conch"}
	root.AddCommand(Join())
	invitation := invite.New([]string{silent.Addr().String()}, [32]byte{1}, false, time.Now()).Encode()
	_, _, stderr := conchtest.Run(t, root, "join", invitation, "--dir", dir, "--name", "a", "--advertise", "127.0.0.1", "--socket", "none", "--wait", "1ms")
	if after, err := os.ReadFile(filepath.Join(dir, join.File)); string(after) != keys || !strings.Contains(stderr, "gave up") {
		t.Errorf("the keys are %q, %v:\n%s", after, err, stderr)
	}
}

// The file of a member needs neither a name nor peers, and must not have certificates.
func TestConfigCheckOfMember(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	invitation := filepath.Join(dir, "invitation")
	if err := os.WriteFile(invitation, []byte(invite.New([]string{"127.0.0.1:1"}, [32]byte{1}, true, time.Now()).Encode()), 0o600); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"no-vote = true\nserve = ':7420'\n": "is correct for the member in " + dir,
		"tls-cert = 'a.pem'\n":              ":1: tls-cert needs a list of peers",
		"replace-after = 'soon'\n":          ":1: replace-after \"soon\"",
	} {
		code, stdout, stderr := runConch(t, "config", "check", writeConfig(t, text), "--dir", dir, "--name", "a", "--invitation-file", invitation)
		if !strings.Contains(stdout+stderr, want) || (code == exit.OK) != (stderr == "") {
			t.Errorf("%q: exit %d, want %q:\n%s%s", text, code, want, stdout, stderr)
		}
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

// The service's file loses the package's example and nothing else, and gains the given flags.
func TestServiceConfig(t *testing.T) {
	shipped, err := os.ReadFile("../../../packaging/conch.toml")
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "conch.toml")
	if err := (kept{"admin": ":2"}).write(path, withoutExample(append([]byte("admin = ':1'\nadmin-locks = 5\n"), shipped...))); err != nil {
		t.Fatal(err)
	}
	const want = "admin = ':2'\nadmin-locks = 5\n# A peer's configuration; conch config print shows all keys.\n\n# The default, info, logs every message.\nlog-level = \"warn\"\n"
	if text, err := os.ReadFile(path); string(text) != want {
		t.Errorf("got %v:\n%s", err, text)
	}
	for _, edited := range []string{string(shipped) + "d = \"d:7400\"\n", strings.Replace(string(shipped), "b.example.org", "b", 1)} {
		if text := withoutExample([]byte(edited)); string(text) != edited {
			t.Errorf("a list of peers was changed:\n%s", text)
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
		" peer --config " + serviceConfig + " --dir " + serviceDir + " --socket " + serviceSocket + " ",
		"\nUser=" + serviceUser + "\n", "\nRestartPreventExitStatus=64 78\n",
	} {
		if !strings.Contains(unit, want) {
			t.Errorf("the unit lacks %q", want)
		}
	}
}

// A member reports a peer that stays down, once, and none that only restarts.
func TestNarrator(t *testing.T) {
	n, start := narrator{down: make(map[string]bool), health: "not ready"}, time.Now()
	for i, step := range []struct {
		up      bool
		lasted  time.Duration
		news    string
		settled bool
	}{
		{false, time.Second, "", false},
		{true, 0, "", true},
		{false, calmTime, "b is down: why", true},
		{false, time.Hour, "", true},
		{true, 0, "b is up again", true},
	} {
		s := conch.Status{Peers: []conch.PeerStatus{{Name: "b", Up: step.up, Since: start, Reason: "why"}}}
		if news, settled := n.news(&s, start.Add(step.lasted)); strings.Join(news, "\n") != step.news || settled != step.settled {
			t.Errorf("step %d: %q, settled %v", i, news, settled)
		}
	}
}
