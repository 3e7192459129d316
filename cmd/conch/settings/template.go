package settings

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/conchlock/conch/internal/text/words"
)

// Key describes a key of the configuration file.
type Key struct {
	Name    string `json:"name"`
	Type    string `json:"type"`
	Default string `json:"default"`
	Meaning string `json:"meaning"`
}

// Keys returns the keys in the order in which their flags were added.
func Keys() (keys []Key) {
	_, flags := newFlags()
	flags.SortFlags = false
	flags.VisitAll(func(flag *pflag.Flag) {
		if !notInFile(flag.Name) {
			keys = append(keys, Key{flag.Name, flag.Value.Type(), inFile(flag), flag.Usage})
		}
	})
	return keys
}

// PrintTemplate writes a configuration file with all keys, none of them in force.
func PrintTemplate(out io.Writer) error {
	var text strings.Builder
	comment(&text, "Configuration of a peer, read by conch peer --config FILE.")
	comment(&text, "Each key is the flag of that name, and a flag on the command line overrides it. "+
		"After conch init or conch join no key is required. Other peers need name, and one of peers-file, peer, [peers], join and serf-addr. Times are written with their unit, as in \"5s\".")
	for _, key := range Keys() {
		text.WriteString("\n")
		comment(&text, key.Meaning)
		fmt.Fprintf(&text, "# %s = %s\n", key.Name, key.Default)
	}
	text.WriteString("\n")
	comment(&text, "The peers, instead of peers-file or peer. This table must come last.")
	text.WriteString("# [peers]\n# a = \"10.0.0.1:7400\"\n# b = \"10.0.0.2:7400\"\n# c = \"10.0.0.3:7400\"\n")
	_, err := io.WriteString(out, text.String())
	return err
}

// comment writes a comment of lines that are not too long.
func comment(out *strings.Builder, text string) {
	for line := range strings.SplitSeq(words.Wrap(text, 88), "\n") {
		fmt.Fprintln(out, "#", line)
	}
}

// stated finds a default that only the help of a flag tells.
var stated = regexp.MustCompile(`\(default ([^\s)]+)\)`)

// inFile is the default of a flag, as a file has it.
func inFile(flag *pflag.Flag) string {
	value := flag.DefValue
	if found := stated.FindStringSubmatch(flag.Usage); found != nil && slices.Contains([]string{"", "0", "0s"}, value) {
		value = found[1]
	}
	switch kind := flag.Value.Type(); {
	case kind == "string" || kind == "duration":
		return strconv.Quote(value)
	default:
		return value
	}
}
