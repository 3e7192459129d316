package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"
)

// manualCommand returns conch manual. It is hidden, because only packagers need it.
func manualCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "manual DIR",
		Short:  "Write the manual pages into a directory, dated $SOURCE_DATE_EPOCH if that is set",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			walk(cmd.Root(), toMarkdown)
			release, _, _ := strings.Cut(version(), ",")
			return doc.GenManTree(cmd.Root(), &doc.GenManHeader{Source: "Conch " + release, Manual: "Conch Manual"}, args[0])
		},
	}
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
		f.Usage = "\n: " + escape(f.Usage) // A definition is indented below its flag.
		switch f.DefValue {
		case "0", "0s", "[]": // These mean "not set", and the text has the real default.
			kind, _ := pflag.UnquoteUsage(f)
			f.DefValue = "*" + kind + "*"
		}
	})
}
