package peer

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/words"
)

// ConfigCommand returns conch config.
func ConfigCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Check a configuration file for conch peer, or print a template",
		Args:  exit.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return exit.Usage("use conch config check FILE or conch config print")
		},
	}
	template := &cobra.Command{
		Use:     "print",
		Short:   "Print a configuration file with every key, its meaning, and its default",
		Example: "  conch config print > conch.toml",
		Args:    exit.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			flags := command(new(Options)).Flags()
			if exit.JSON(cmd) {
				return exit.Result(cmd, map[string]any{"keys": configKeys(flags)}, "")
			}
			return printConfig(cmd.OutOrStdout(), flags)
		},
	}
	exit.AddJSON(template, "keys, each with name, type, default (as written in the file) and meaning")
	cmd.AddCommand(configCheckCommand(), template)
	return cmd
}

// configCheckCommand is conch peer that stops short of starting one.
func configCheckCommand() *cobra.Command {
	var o Options
	cmd := command(&o)
	cmd.Use = "check FILE"
	cmd.Short = "Report all errors in a configuration file"
	cmd.Long = "Read a configuration file as conch peer --config FILE does, and print all errors in it,\n" +
		"without starting a peer. The flags are those of conch peer. Give those that you also\n" +
		"give to conch peer on the command line. The exit code is 0 if the file is correct, and\n" +
		"otherwise 64. It also warns of names in the rules that this peer cannot verify."
	cmd.Example = "  conch config check /etc/conch/conch.toml\n" +
		"  conch config check cluster.toml --name a"
	cmd.Args = exit.Args("the configuration file")
	cmd.Flags().Lookup("config").Hidden = true
	exit.AddJSON(cmd, "file, correct, errors and, for a correct file, peer and cluster")
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if o.config.path != "" {
			return exit.Usage("--config: give only the file, as in conch config check %s", o.config.path)
		}
		o.config.path = args[0]
		return incorrect(cmd, args[0], o.checkConfig(cmd))
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		_, warnings, err := o.readRules()
		if err != nil {
			return incorrect(cmd, args[0], wrongRules(err))
		}
		for _, warning := range warnings {
			exit.Warn(cmd, "%s", warning)
		}
		if o.member.on {
			v := verdict{File: args[0], Correct: true, Errors: []string{}, Peer: o.ownName()}
			return exit.Result(cmd, v, "%s is correct for the member in %s\n", v.File, o.Dir)
		}
		v := verdict{File: args[0], Correct: true, Errors: []string{}, Peer: o.Name, Cluster: cmp.Or(o.Cluster, "conch")}
		return exit.Result(cmd, v, "%s is correct: peer %s of cluster %s\n", v.File, v.Peer, v.Cluster)
	}
	return cmd
}

// verdict is what conch config check prints with --json.
type verdict struct {
	File    string   `json:"file"`
	Correct bool     `json:"correct"`
	Errors  []string `json:"errors"`
	Peer    string   `json:"peer,omitempty"`
	Cluster string   `json:"cluster,omitempty"`
}

// incorrect returns what is wrong with a file, and prints it first if the user has given --json.
func incorrect(cmd *cobra.Command, file string, wrong error) error {
	if wrong == nil {
		return nil
	}
	return errors.Join(wrong, exit.Result(cmd, verdict{File: file, Errors: strings.Split(wrong.Error(), "\n")}, ""))
}

// checkConfig finds all that is wrong with the file.
func (o *Options) checkConfig(cmd *cobra.Command) error {
	c := &o.config
	wrong := c.read(cmd.Flags())
	if c.lines == nil || len(wrong) > 0 && len(c.lines) == 0 {
		return exit.Usage("%w", errors.Join(wrong...)) // there is nothing more to look at
	}
	if path, _ := filepath.Abs(c.path); path == serviceConfig && o.Dir == "" && !listsPeers(cmd.Flags()) {
		o.Dir = serviceDir // The service has it on its command line.
	}
	missing := o.recognize(cmd)
	if missing != nil {
		wrong = append(wrong, missing)
	}
	readable := len(wrong) == 0 // else what is missing has been given, and was wrong
	if o.Managed && o.Dir == "" && (len(o.Voters) == 0 || slices.Contains(o.Voters, o.Name)) {
		exit.Warn(cmd, "%s has no dir, so this managed voter must be started with --dir, as the systemd unit does", c.path)
		o.Dir = "." // It stands for that directory while the rest is checked.
	}
	unfit := o.verify(cmd)
	if unfit == nil {
		unfit = o.checkStart()
	}
	for _, err := range single(unfit) {
		key, err := c.place(err)
		switch {
		case key != "" && !c.wrong[key]: // else that has been said
			wrong = append(wrong, err)
		case key == "" && readable:
			wrong = append(wrong, fmt.Errorf("%s: %w", c.path, err))
		}
	}
	line := func(err error) (n int) {
		fmt.Sscanf(strings.TrimPrefix(err.Error(), c.path), ":%d:", &n)
		return n
	}
	slices.SortStableFunc(wrong, func(a, b error) int { return line(a) - line(b) })
	if len(wrong) > 0 {
		return exit.Usage("%w", errors.Join(wrong...))
	}
	return nil
}

// configKey describes a key of the configuration file.
type configKey struct {
	Name    string `json:"name"`
	Type    string `json:"type"`
	Default string `json:"default"`
	Meaning string `json:"meaning"`
}

// configKeys returns the keys in the order in which their flags were added.
func configKeys(flags *pflag.FlagSet) (keys []configKey) {
	flags.SortFlags = false
	flags.VisitAll(func(flag *pflag.Flag) {
		if !notInFile(flag.Name) {
			keys = append(keys, configKey{flag.Name, flag.Value.Type(), inFile(flag), flag.Usage})
		}
	})
	return keys
}

// printConfig writes a configuration file with all keys, none of them in force.
func printConfig(out io.Writer, flags *pflag.FlagSet) error {
	var text strings.Builder
	comment(&text, "Configuration of a peer, read by conch peer --config FILE.")
	comment(&text, "Each key is the flag of that name, and a flag on the command line overrides it. "+
		"After conch init or conch join no key is required. Other peers need name, and one of peers-file, peer, [peers], join and serf-addr. Times are written with their unit, as in \"5s\".")
	for _, key := range configKeys(flags) {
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
