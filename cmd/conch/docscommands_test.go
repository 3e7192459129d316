package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// written finds command lines of conch in a page: in consoles and in the text.
var written = regexp.MustCompile("(?m)(?:^\\s*(?:\\$ )?|`)(?:conch|go run \\./cmd/conch) ([a-z][^`\n|>&;]*)")

// substitution finds a command of the shell inside such a line. Its flags are not those of conch.
var substitution = regexp.MustCompile(`\$\(.*\)`)

// Every command that the README and docs write exists, with all its flags.
func TestDocsCommands(t *testing.T) {
	t.Parallel()
	root := os.DirFS("../..")
	pages := []string{"README.md", "CONTRIBUTING.md", "packaging/README.md"}
	for _, pattern := range []string{"docs/*.md", "docs/repair/*.md", "docs/reference/*.md", "docs/*/README.md", "docs/internals/[a-z]*.md"} {
		matches, err := fs.Glob(root, pattern)
		if err != nil {
			t.Fatal(err)
		}
		pages = append(pages, matches...)
	}
	found := 0
	for _, page := range pages {
		text, err := fs.ReadFile(root, page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range written.FindAllSubmatch(text, -1) {
			found++
			if wrong := wrongCommand(strings.Fields(substitution.ReplaceAllString(string(m[1]), "VALUE"))); wrong != "" {
				t.Errorf("%s: conch %s: %s", page, m[1], wrong)
			}
		}
	}
	if found < 50 {
		t.Errorf("only %d commands are found", found)
	}
}

// wrongCommand says what a command line has that does not exist.
func wrongCommand(words []string) string {
	root := rootCommand()
	root.InitDefaultHelpCmd()
	cmd, rest, err := root.Find(words)
	if err != nil || cmd == root {
		return "there is no such command"
	}
	quoted := false // The flags inside quotes belong to another program.
	for i, word := range rest {
		name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
		name = strings.TrimRight(name, ".,:)'\"")
		switch {
		case word == "--":
			return ""
		case word == "'conch": // the script of -c
			return wrongCommand(rest[i+1:])
		case quoted || strings.HasPrefix(word, "'"):
			quoted = quoted != (strings.Count(word, "'")%2 == 1)
		case strings.HasPrefix(word, "--") && !hasFlag(cmd, name), strings.HasPrefix(word, "-") && len(name) == 1 && cmd.Flags().ShorthandLookup(name) == nil:
			return "there is no flag " + word
		}
	}
	return ""
}

func TestDocsCommandsWithQuotes(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"alerts -c 'mail -s Conch' --for 0s": "",
		"alerts -c 'mail -s Conch' --fro 0s": "there is no flag --fro",
		"alerts -c 'cat' --fro 0s":           "there is no flag --fro",
		"lock x -c 'conch jobs --fro'":       "there is no flag --fro'",
	} {
		if got := wrongCommand(strings.Fields(line)); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func hasFlag(cmd *cobra.Command, name string) bool {
	cmd.InitDefaultHelpFlag()
	return cmd.Flags().Lookup(name) != nil
}

// A copied line must not publish what its job prints.
func TestNoRecipeKeepsOutput(t *testing.T) {
	t.Parallel()
	guides, _ := filepath.Glob("../../docs/*.md") // The patterns are valid.
	others, _ := filepath.Glob("../../docs/re*/*.md")
	recipe := regexp.MustCompile("(?m)^[^`\n]*(# conch|conch lock )[^`\n]*--keep-output.*")
	for _, page := range slices.Concat(guides, others, []string{"../../README.md"}) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		if line := recipe.Find(text); line != nil {
			t.Errorf("%s: %s", page, line)
		}
	}
}

// The lines that readers copy into cron and systemd also work on a bad day.
func TestDocsJobsAreSafe(t *testing.T) {
	t.Parallel()
	const watchedJob = `# conch: .* --max-time .*\n *0 3 .*\n *# conch: --everywhere\n.* conch alerts `
	for _, c := range []struct{ page, want, otherwise string }{
		{"README.md", watchedJob, "the job may hang, or fail without a message"},
		{"docs/tutorial.md", watchedJob, "the job may hang, or fail without a message"},
		{"docs/jobs.md", watchedJob, "the job may hang, or fail without a message"},
		{"docs/schedulers.md", `(?m)^0 3 \* \* \*  conch .* --lease .* --max-time `, "a short outage ends the run, or a hung run blocks all later ones"},
		{"packaging/kubernetes-invitation/cronjob.yaml", `"--lease"`, "a short outage ends the run"},
		{"docs/schedulers.md", `(?m)^After=conch\.service\n[^#]*^ExecStart=.* --wait `, "the timer fires at boot before the peer is up"},
	} {
		text, err := os.ReadFile("../../" + c.page)
		if err != nil {
			t.Fatal(err)
		}
		if !regexp.MustCompile(c.want).Match(text) {
			t.Errorf("%s does not match %s, so %s", c.page, c.want, c.otherwise)
		}
	}
}
