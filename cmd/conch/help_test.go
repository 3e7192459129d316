package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// Help is broken anew to fit a terminal, but for lists and examples.
func TestFit(t *testing.T) {
	t.Parallel()
	const text = "One two\nthree four.\n\n  as it is, however long\nFive.\n"
	for width, want := range map[int]string{
		0:  text,
		10: "One two\nthree\nfour.\n\n  as it is, however long\nFive.",
		40: "One two three four.\n\n  as it is, however long\nFive.",
	} {
		if got := fit(text, width); got != want {
			t.Errorf("%d columns:\n%q\nwant\n%q", width, got, want)
		}
	}
}

// After conch help, a shell offers the commands that people use, and no others.
func TestHelpCompletion(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]string{"": "lock\tRun a command", "tls": "issue\tIssue certificates"} {
		_, out, _ := runConch(t, append(strings.Fields("__complete help "+command), "")...)
		if !strings.Contains(out, want) || strings.Contains(out, "__") {
			t.Errorf("conch help %s offers\n%s", command, out)
		}
	}
}

// The help shows no empty default, and the TTL that a job really has.
func TestHelpDefaults(t *testing.T) {
	t.Parallel()
	walk(rootCommand(), func(cmd *cobra.Command) {
		help := cmd.UsageString()
		if strings.Contains(help, "(default )") {
			t.Errorf("%s shows an empty default:\n%s", cmd.CommandPath(), help)
		}
		if (cmd.Name() == "lock" || cmd.Name() == "lead") && !strings.Contains(cmd.Flag("ttl").Usage, "(default: 10s; with --name, 5s)") {
			t.Errorf("%s --ttl: %s", cmd.CommandPath(), cmd.Flag("ttl").Usage)
		}
	})
}
