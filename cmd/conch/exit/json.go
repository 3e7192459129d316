package exit

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"
)

const (
	jsonFlag = "json"
	// eventsMark is the annotation of a flag --json that was added by AddEvents.
	eventsMark = "events"
)

// AddJSON adds the flag --json. The keys complete its help, "print JSON:".
func AddJSON(cmd *cobra.Command, keys string) {
	cmd.Flags().Bool(jsonFlag, false, "print JSON: "+keys)
}

// AddEvents adds the flag --json to a command that keeps running. With the flag, its warnings and
// its exit are events on stderr, too.
func AddEvents(cmd *cobra.Command, usage string) {
	cmd.Flags().Bool(jsonFlag, false, usage)
	cmd.Flag(jsonFlag).Annotations = map[string][]string{eventsMark: nil}
}

// JSON reports whether the user has given --json.
func JSON(cmd *cobra.Command) bool {
	f := cmd.Flag(jsonFlag)
	return f != nil && f.Value.String() == "true"
}

// events reports whether stderr takes events instead of text.
func events(cmd *cobra.Command) bool {
	if !JSON(cmd) {
		return false
	}
	_, marked := cmd.Flag(jsonFlag).Annotations[eventsMark]
	return marked
}

// Result prints what a command has done on stdout: with --json the value, on one line, and
// otherwise the text.
func Result(cmd *cobra.Command, value any, format string, args ...any) error {
	if JSON(cmd) {
		return json.NewEncoder(cmd.OutOrStdout()).Encode(value)
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), format, args...)
	return err
}
