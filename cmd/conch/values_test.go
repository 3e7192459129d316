package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// parse reads the flags of a command, and does not run it. It returns the value of one flag.
func parse(t *testing.T, path []string, flag string, args ...string) (value, stderr string) {
	t.Helper()
	root := rootCommand()
	cmd, _, err := root.Find(path)
	if err != nil {
		t.Fatal(err)
	}
	cmd.Args, cmd.PreRunE = cobra.ArbitraryArgs, nil
	cmd.RunE = func(*cobra.Command, []string) error { return nil }
	_, _, stderr = conchtest.Run(t, root, slices.Concat(path, args)...)
	return cmd.Flag(flag).Value.String(), stderr
}

// Every flag of every command reads its value like all others of its type.
func TestEveryFlagReadsAlike(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	walk(rootCommand(), func(cmd *cobra.Command) {
		path := strings.Fields(cmd.CommandPath())[1:]
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			try := func(text, wantValue, wantMessage string) {
				value, stderr := parse(t, path, f.Name, "--"+f.Name, text)
				if wantValue != "" && value != wantValue || !strings.Contains(stderr, wantMessage) {
					t.Errorf("%s --%s %q is %q, want %q and %q in:\n%s", cmd.CommandPath(), f.Name, text, value, wantValue, wantMessage, stderr)
				}
			}
			if f.NoOptDefVal == "" {
				_, stderr := parse(t, path, f.Name, "--"+f.Name, "--help")
				if !strings.Contains(stderr, "--"+f.Name+" has taken --help") && !strings.Contains(stderr, "--"+f.Name+` "--help": `) {
					t.Errorf("%s --%s swallows a flag, and says %q", cmd.CommandPath(), f.Name, stderr)
				}
			}
			switch f.Value.Type() {
			case "duration":
				try("10", "10s", "")
				try("1d", "24h0m0s", "")
				try("soon", "", `--`+f.Name+` "soon": write a duration`)
			case "int", "int64", "uint64":
				try("010", "8", "warning: --"+f.Name+" 010 means 8")
				try("many", "", `--`+f.Name+` "many": write a whole number`)
			case "string":
				// An empty flag that names the peer is an error when the command runs: see TestEmptySettingSelectsNoPeer.
				namesPeer := cmd.Flag("addr") != nil && (f.Name == "addr" || f.Name == "credential-file")
				if !namesPeer {
					try("", "", "warning: --"+f.Name+" is empty")
				}
			case "stringArray", "stringSlice":
				try("", "", "warning: --"+f.Name+" has an empty value")
			}
		})
	})
}

func TestFixedWordsInAnotherCase(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ command, flag, text, want string }{
		{"peer", "log-level", "WARN", "warn"},
		{"join", "log-format", "JSON", "json"},
		{"peer", "network", "WAN", "wan"},
		{"peer", "algorithm", "Ricart-Agrawala", "ricart-agrawala"},
		{"init", "replace-after", "Off", "off"},
		{"invite", "rights", "See,TAKE", "[see,take]"},
		{"lock", "every", "Day", "day"},
		{"demo", "discovery", "Serf", "serf"},
		{"sim", "faults", "NONE", "none"},
		{"compare", "load", "Heavy", "heavy"},
		{"compare", "algorithms", "Relay Lamport", "[relay,lamport]"},
		{"lock", "every", "1M", "1M"},
		{"lock", "once", "Day", "Day"},
		{"peer", "name", "Web", "Web"},
	} {
		if got, stderr := parse(t, []string{c.command}, c.flag, "--"+c.flag, c.text); got != c.want || stderr != "" {
			t.Errorf("%s --%s %s is %q, want %q: %s", c.command, c.flag, c.text, got, c.want, stderr)
		}
	}

	file := filepath.Join(t.TempDir(), "a.toml")
	const text = "name = 'a'\nlog-level = 'WARN'\nlog-format = 'Json'\nalgorithm = 'Lamport'\n[peers]\na = '127.0.0.1:7400'\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := runConch(t, "config", "check", file); code != exit.OK {
		t.Errorf("the file is refused: %s", stderr)
	}
	conchtest.Refuses(t, rootCommand(), "voters replace-after OFF --addr unix:nowhere", exit.NoPeer, "no peer")
}

func TestOwnerSwallowsNoFlag(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"acquire x --for 1m --owner --try", "acquire x --for 1m --owner -n", "acquire x --for 1m --owner -w10m", "renew x --owner --for=1m",
		"release x --owner --wait=1s", "lock x --owner --try -- true", "hold x --owner --try", "lock x --owner -E0 -- true", "hold x --owner -w=1m1.5s",
	} {
		conchtest.Refuses(t, rootCommand(), line, exit.Misused, "--owner has taken -")
	}
	for _, flags := range []string{"--owner=--try", "--owner=--try --try", "--owner -nightly", "--owner -n4XkQ_b2LmP0aZr7Tq1vA", "--owner -w5sZ-81bNq0c"} {
		if _, stderr := parse(t, []string{"acquire"}, "owner", strings.Fields(flags)...); stderr != "" {
			t.Errorf("%s: %s", flags, stderr)
		}
	}
}

func TestSwallowedFlagIsRefused(t *testing.T) {
	t.Parallel()
	for _, next := range []string{"--every=day", "--try", "--timeout", "-n", "-xn", "-sw", "-xw10m", "--"} {
		conchtest.Refuses(t, rootCommand(), "lock x --addr unix:nowhere --label "+next+" -- true", exit.Misused, "write --label="+next)
		if value, stderr := parse(t, []string{"lock"}, "label", "--label="+next); value != next || stderr != "" {
			t.Errorf("--label=%s is %q: %s", next, value, stderr)
		}
	}
	for _, text := range []string{"-", "-1", "-ws", "-n5", "-nightly", "--try harder", "--unknown"} {
		if value, stderr := parse(t, []string{"lock"}, "label", "--label", text); value != text || stderr != "" {
			t.Errorf("--label %s is %q: %s", text, value, stderr)
		}
	}

	// The form with = works for the flags of a job, too.
	conchtest.Refuses(t, rootCommand(), "hold x --addr unix:nowhere --once=--try --program=--try", exit.NoPeer, "no peer")
}

func TestNoFlagSwallowsDryRun(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"voters remove c --reason", "voters ttl 20s --by", "prune old/ --notes --reason"} {
		conchtest.Refuses(t, rootCommand(), line+" --dry-run --addr unix:nowhere", exit.Misused, "has taken --dry-run")
	}
	if _, stderr := parse(t, []string{"voters", "remove"}, "reason", "--reason=--dry-run"); strings.Contains(stderr, "has taken") {
		t.Errorf("a value after = is doubted: %s", stderr)
	}
}

func TestDoubtfulValues(t *testing.T) {
	home, work := t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home)
	t.Setenv("CONCH_ADDR", "")
	t.Chdir(work)
	if err := os.MkdirAll(filepath.Join("~", "old"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ flag, text, value, warning string }{
		{"dir", "~/new", filepath.Join(home, "new"), ""},
		{"dir", "~/old", "~/old", "--dir ~/old is taken literally"},
		{"dir", "~anna/x", "~anna/x", "--dir ~anna/x is taken literally"},
		{"dir", "$HOME/x", "$HOME/x", "--dir $HOME/x is taken literally"},
		{"once", "~/new", "~/new", ""},
		{"slots", "007", "7", ""},
	} {
		value, stderr := parse(t, []string{"lock"}, tt.flag, "--addr=unix:x", "--"+tt.flag, tt.text)
		if value != tt.value || !strings.Contains(stderr, tt.warning) || (stderr == "") != (tt.warning == "") {
			t.Errorf("--%s %s is %q, with the warning %q; want %q, %q", tt.flag, tt.text, value, stderr, tt.value, tt.warning)
		}
	}
	if _, stderr := parse(t, []string{"lock"}, "addr", "--credential-file=ci"); !strings.Contains(stderr, "warning: $CONCH_ADDR is empty") {
		t.Errorf("an empty variable: %q", stderr)
	}

	t.Setenv("CONCH_ADDR", "unix:x")
	t.Setenv("CONCH_CREDENTIAL", "")
	for file, warns := range map[string]bool{"": true, "named-by-conch-lock": false} {
		t.Setenv("CONCH_CREDENTIAL_FILE", file)
		if _, stderr := parse(t, []string{"lock"}, "addr"); strings.Contains(stderr, "warning: $CONCH_CREDENTIAL is empty") != warns {
			t.Errorf("an empty credential, with the file %q: %q", file, stderr)
		}
	}

	// The keys of a configuration file are read in the same way.
	text := "name = 'a'\ndir = '~/file'\nrules = ''\nttl = 10\nlinger = '2'\npeer = ['a=127.0.0.1:1']\n"
	for name, content := range map[string]string{"a.toml": text, filepath.Join(home, "file"): ""} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, _, stderr := runConch(t, "config", "check", "a.toml")
	want := "conch: warning: a.toml: rules is empty, so the setting is off or has its default; give a value, or leave it out\n" +
		"conch: a.toml: dir: " + filepath.Join(home, "file") + " is not a directory\n"
	if !strings.HasPrefix(stderr, want) {
		t.Errorf("conch config check says:\n%swant:\n%s", stderr, want)
	}
}

// No command shows the wording of cobra or of Go for wrong arguments.
func TestArgumentErrors(t *testing.T) {
	t.Parallel()
	foreign := regexp.MustCompile(`arg\(s\)|unknown command .* for |flag\(s\)|in the group|strconv`)
	root := rootCommand()
	conchtest.Run(t, root, "version")
	walk(root, func(cmd *cobra.Command) {
		if cmd.Args == nil || strings.Contains(cmd.CommandPath(), "completion") {
			return
		}
		for _, args := range [][]string{nil, strings.Fields("a b c d e")} {
			if err := cmd.Args(cmd, args); err != nil && foreign.MatchString(err.Error()) {
				t.Errorf("%s %v: %v; use exit.Args", cmd.CommandPath(), args, err)
			}
		}
	})
	for line, want := range map[string]string{
		"why":                  "name a lock: conch why NAME\n",
		"why a b":              `unexpected argument "b"; the usage is: conch why NAME`,
		"voters replace a":     "name the new voter: conch voters replace OLD NEW",
		"unlock x":             "conch release x --owner",
		"note fly":             `unknown command "fly": conch note has get, rm and set`,
		"lock x --wait":        "--wait needs a value",
		"locks --wach":         "unknown flag: --wach; did you mean --watch?",
		"locks -json":          "unknown flag: -json; did you mean --json?",
		"locks --json=yes":     `--json "yes": give the flag without a value`,
		"compare --json --csv": "--json and --csv contradict each other",
	} {
		conchtest.Refuses(t, rootCommand(), line, exit.Misused, want)
	}
}
