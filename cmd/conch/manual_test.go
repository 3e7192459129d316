package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/cmd/conch/exit"
)

// Every command has a page, and no character of its help is mistaken for markup.
func TestManual(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "man")
	if code, _, stderr := runConch(t, "manual", dir); code != exit.OK {
		t.Fatalf("exit %d: %s", code, stderr)
	}
	markup := regexp.MustCompile(`(?m)^\..*$|\\f[BIRP]|\\&|\\(.)`)
	flat := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	walk(rootCommand(), func(cmd *cobra.Command) {
		if cmd.Hidden {
			return
		}
		roff, err := os.ReadFile(filepath.Join(dir, strings.ReplaceAll(cmd.CommandPath(), " ", "-")+".1"))
		if err != nil {
			t.Fatal(err)
		}
		if !regexp.MustCompile(`\.SH OPTIONS\n\.TP\n.+\n.+\n`).Match(roff) {
			t.Errorf("the first flag of %s is not set like the others:\n%s", cmd.CommandPath(), roff)
		}
		page := flat(markup.ReplaceAllString(string(roff), "$1"))
		texts := []string{cmd.Use, cmd.Short, cmd.Long, cmd.Example}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				texts = append(texts, "--"+f.Name, f.Usage)
			}
		})
		for _, text := range texts {
			if !strings.Contains(page, flat(text)) {
				t.Errorf("the page of %s lacks %q:\n%s", cmd.CommandPath(), text, roff)
			}
		}
	})
}
