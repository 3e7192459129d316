package lock

import (
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/text/words"
)

// missingDashes is the error for a command without -- before it, as flock takes it. It
// says what to write.
func missingDashes(cmd *cobra.Command, lock string) error {
	text := "write the command after --, as in: conch " + cmd.Name() + " %s"
	typed := os.Args[slices.Index(os.Args, cmd.CalledAs())+1:]
	f := cmd.Flags()
	_ = f.Set("shell", "false") // An earlier parse may have taken the -c of the command for ours.
	f.SetInterspersed(false)    // it stops at the first word that is no flag: the lock, then the program
	if f.Parse(typed) != nil || f.NArg() == 0 || f.Parse(f.Args()[1:]) != nil || f.NArg() == 0 {
		return exit.Usage(text, words.ForShell(lock)+" -- CMD ARGS")
	}
	// With -c, the words after -- are joined again, and their quotes would be lost.
	hadQuotes := func(word string) bool { return words.ForShell(word) != word }
	if shell, _ := f.GetBool("shell"); shell && slices.ContainsFunc(f.Args(), hadQuotes) {
		return exit.Usage(`-c takes the command as one argument, but %s follows it. `+
			`If the command has quotes of its own, the shell has split it there: inside single quotes, write each single quote as '\''`, words.ForShell(f.Arg(1)))
	}
	return exit.Usage(text, words.ForShell(slices.Insert(slices.Clone(typed), len(typed)-f.NArg(), "--")...))
}
