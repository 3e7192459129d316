package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// A new command fails this test until somebody has decided whether it may die at any moment.
func TestWhichCommandsHoldNothing(t *testing.T) {
	t.Parallel()
	cleansUp := []string{
		"init", "join", "peer", "leave", "voters init", "voters recover", "invite", "backup",
		"lock", "lead", "hold", "pipe", "acquire", "cron", "alerts",
		"tls init", "tls issue", "keyring init", "keyring rotate", "demo", "demo prepare", "manual",
	}
	var visit func(*cobra.Command)
	visit = func(parent *cobra.Command) {
		for _, cmd := range parent.Commands() {
			name := strings.TrimPrefix(cmd.CommandPath(), "conch ")
			onlyHelps := name == "tls" || name == "keyring"
			if got := holdsNothing(cmd, []string{"file"}); !onlyHelps && got == slices.Contains(cleansUp, name) {
				t.Errorf("conch %s: holdsNothing is %t", name, got)
			}
			visit(cmd)
		}
	}
	visit(rootCommand())

	for line, want := range map[string]bool{
		"backup -":                          true,
		"backup " + os.DevNull:              true,
		"cron shop file --check":            true,
		"cron shop file --rerun report":     false,
		"invite --list":                     true,
		"invite --revoke 1":                 true,
		"invite --client worker":            false,
		"play --site dir":                   false,
		"compare --real":                    false,
		"compare --chart file":              false,
		"diagram dir -o file":               false,
		"report dir -o file":                false,
		"report dir --html file":            false,
		"trace shiviz dir -o file":          false,
		"trace shiviz dir -o " + os.DevNull: true,
	} {
		cmd, rest, err := rootCommand().Find(strings.Fields(line))
		if err == nil {
			err = cmd.ParseFlags(rest)
		}
		if err != nil {
			t.Fatalf("conch %s: %v", line, err)
		}
		if got := holdsNothing(cmd, cmd.Flags().Args()); got != want {
			t.Errorf("conch %s: holdsNothing is %t", line, got)
		}
	}
}
