package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/text/release"
)

// manualCommand returns conch manual. It is hidden, because only packagers need it.
func manualCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:    "manual DIR",
		Short:  "Write the manual pages into a directory, dated $SOURCE_DATE_EPOCH if that is set",
		Hidden: true,
		Args:   exit.Args("a directory"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			walk(cmd.Root(), toMarkdown)
			if err := writePages(cmd.Root(), doc.GenManHeader{Source: "Conch v" + release.Number, Manual: "Conch Manual"}, args[0]); err != nil {
				return err
			}
			return exit.Result(cmd, map[string]any{"dir": args[0]}, "")
		},
	}
	exit.AddJSON(cmd, "dir")
	return cmd
}

// usageMark stands before the text of a flag until its page is written.
const usageMark = "\ue000"

// writePages writes the pages of a command and of all commands below it.
func writePages(cmd *cobra.Command, header doc.GenManHeader, dir string) error {
	for _, below := range cmd.Commands() {
		if !below.IsAvailableCommand() {
			continue
		}
		if err := writePages(below, header, dir); err != nil {
			return err
		}
	}
	var roff strings.Builder
	if err := doc.GenMan(cmd, &header, &roff); err != nil {
		return err
	}
	// The Markdown parser takes the first flag for a paragraph, and joins its text to it.
	page := strings.NewReplacer(".SH OPTIONS\n\\fB", ".SH OPTIONS\n.TP\n\\fB", "\n"+usageMark, "\n", usageMark, "\n").Replace(roff.String())
	return os.WriteFile(filepath.Join(dir, strings.ReplaceAll(cmd.CommandPath(), " ", "-")+".1"), []byte(page), 0o644)
}

// walk visits a command and all commands below it.
func walk(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, below := range cmd.Commands() {
		walk(below, visit)
	}
}

// toMarkdown rewrites the help of a command for cobra/doc, which reads it as Markdown.
// Indented lines become code blocks, so that tables keep their columns.
func toMarkdown(cmd *cobra.Command) {
	cmd.DisableAutoGenTag = true
	escape := strings.NewReplacer(`\`, `\\`, "*", `\*`, "_", `\_`, "`", "\\`", "<", `\<`, "[", `\[`).Replace
	var long strings.Builder
	for _, block := range blocks(cmd.Long) {
		if indented(block) {
			fmt.Fprintf(&long, "```\n%s\n```\n\n", block)
		} else {
			fmt.Fprintf(&long, "%s\n\n", escape(block))
		}
	}
	for _, below := range cmd.Commands() {
		if below.IsAvailableCommand() {
			fmt.Fprintf(&long, "**%s**\n: %s\n\n", below.CommandPath(), escape(below.Short))
		}
	}
	cmd.Long = long.String()
	cmd.InitDefaultHelpFlag()
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		f.Usage = "\n: " + usageMark + escape(f.Usage) // A definition is indented below its flag.
		if f.Value.Type() == "stringSlice" {
			f.DefValue = strings.ReplaceAll(f.DefValue, ",", ", ") // A long list can then be wrapped.
		}
		switch f.DefValue {
		case "0", "0s", "[]": // These mean "not set", and the text has the real default.
			kind, _ := pflag.UnquoteUsage(f)
			f.DefValue = "*" + kind + "*"
		}
	})
}
