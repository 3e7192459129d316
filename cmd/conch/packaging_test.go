package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/system"
)

const packaging = "../../packaging/"

// packaged reads a file of packaging.
func packaged(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(packaging + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The command lines in files for containers and service managers are right.
func TestPackagedCommands(t *testing.T) {
	t.Parallel()
	var lines [][]string
	for _, name := range []string{"docker/Dockerfile", "docker/compose.yaml", "kubernetes/conch.yaml", "kubernetes/job.yaml", "kubernetes-tls/job.yaml",
		"compose/compose.yaml", "kubernetes-invitation/conch.yaml", "kubernetes-invitation/cronjob.yaml"} {
		for _, found := range regexp.MustCompile(`(?:CMD|command:|args:) (\[[^\]]*\])`).FindAllStringSubmatch(packaged(t, name), -1) {
			var words []string
			if err := json.Unmarshal([]byte(strings.ReplaceAll(found[1], "$(POD_NAME)", "conch-0")), &words); err != nil {
				t.Fatalf("%s: %s: %v", name, found[1], err)
			}
			if words[0] == "peer" && strings.Contains(packaged(t, name), "CONCH_PLAIN_TEXT") {
				words = append(words, "--plain-text") // A parallel test cannot set the variable.
			}
			lines = append(lines, words)
		}
	}
	start := regexp.MustCompile(`(?m)^ExecStart=(.*)$`).FindStringSubmatch(packaged(t, "systemd/conch.service"))
	lines = append(lines, strings.Fields(strings.NewReplacer("%S", "/var/lib", "%t", "/run").Replace(start[1])))
	dir := t.TempDir()
	nothing, pods := filepath.Join(dir, "nothing.toml"), filepath.Join(dir, "pods.toml")
	listed, invitation := filepath.Join(dir, "listed.toml"), filepath.Join(dir, "invitation")
	_, founding, _ := runConch(t, "invite", "--new-cluster", "conch-0.conch", "conch-1.conch", "conch-2.conch")
	for file, text := range map[string]string{
		invitation: founding,
		listed:     "name = 'a'\npeer = ['a=a.example.org:7400']\nplain-text = true\n",
		nothing:    "", // flags say all
		pods:       regexp.MustCompile(`(?s) conch\.toml: \|\n(.*?)\n---`).FindStringSubmatch(packaged(t, "kubernetes/conch.yaml"))[1],
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	peers := 0
	for _, words := range lines {
		if strings.HasSuffix(words[0], "conch") {
			words = words[1:]
		}
		cmd, args, err := rootCommand().Find(words)
		if err != nil {
			t.Errorf("%q: %v", words, err)
			continue
		}
		if err := cmd.ParseFlags(args); err != nil {
			t.Errorf("%q: %v", words, err)
		}
		if cmd.Name() != "peer" {
			continue
		}
		if peers++; system.Windows && slices.Contains(args, "--socket-mode") { // It is refused there.
			continue
		}
		if i := slices.Index(args, "--invitation-file"); i >= 0 {
			args[i+1], args[slices.Index(args, "--dir")+1] = invitation, t.TempDir()
		}
		config := nothing
		if i := slices.Index(args, "--config"); i >= 0 {
			config, args = listed, slices.Delete(args, i, i+2)
			if slices.Contains(args, "conch-0") {
				config = pods
			}
		}
		if code, _, stderr := runConch(t, append([]string{"config", "check", config}, args...)...); code != exit.OK {
			t.Errorf("%q: %s", words, stderr)
		}
	}
	if len(lines) != 18 || peers != 11 {
		t.Errorf("there are %d command lines, %d of them of peers: %q", len(lines), peers, lines)
	}
}

// Peers in containers come back after a reboot, also under podman, which refuses an owner for a tmpfs.
func TestPackagedComposeFiles(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"docker/compose.yaml", "compose/compose.yaml"} {
		text := packaged(t, name)
		if all := strings.Count(text, "restart: "); all == 0 || strings.Count(text, "restart: always") != all {
			t.Errorf("%s: a peer is not always restarted", name)
		}
		if strings.Contains(text, "uid=") {
			t.Errorf("%s: a tmpfs has an owner", name)
		}
	}
}

// Images are built from what is named, with the Go that the module asks for.
func TestPackagedImages(t *testing.T) {
	t.Parallel()
	mod, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	version := regexp.MustCompile(`(?m)^go ([0-9]+\.[0-9]+)`).FindSubmatch(mod)[1]
	dockerfile := packaged(t, "docker/Dockerfile")
	if want := "FROM golang:" + string(version) + " AS build"; !strings.Contains(dockerfile, want) {
		t.Errorf("the Dockerfile has no line %q", want)
	}
	stages := map[string]bool{"scratch": true}
	for _, found := range regexp.MustCompile(`(?m)^FROM (\S+) AS (\S+)$`).FindAllStringSubmatch(dockerfile, -1) {
		if _, tag, _ := strings.Cut(found[1], ":"); !stages[found[1]] && (tag == "" || tag == "latest") {
			t.Errorf("%s: say which version", found[0])
		}
		stages[found[2]] = true
	}
	for _, found := range regexp.MustCompile(`target: ([a-z]+)`).FindAllStringSubmatch(packaged(t, "docker/compose.yaml"), -1) {
		if !stages[found[1]] {
			t.Errorf("compose.yaml wants %q, which the Dockerfile does not make", found[1])
		}
	}
}

// systemd understands the unit.
func TestPackagedUnit(t *testing.T) {
	t.Parallel()
	analyze, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("there is no systemd-analyze to read the unit with")
	}
	unit := filepath.Join(t.TempDir(), "conch.service")
	text := strings.ReplaceAll(packaged(t, "systemd/conch.service"), "/usr/bin/conch", os.Args[0]) // which exists
	if err := os.WriteFile(unit, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(analyze, "verify", "--man=no", unit).CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
	out, err := exec.Command(analyze, "security", "--offline=yes", "--threshold=20", unit).CombinedOutput()
	if strings.Contains(string(out), "unrecognized option") || strings.Contains(string(out), "Unknown option") {
		t.Skip("this systemd-analyze judges no unit that is not loaded")
	}
	if err != nil {
		t.Errorf("the unit is more exposed than 2.0: %v\n%s", err, out)
	}
}
