package peer

import (
	"cmp"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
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
			if exit.JSON(cmd) {
				return exit.Result(cmd, map[string]any{"keys": settings.Keys()}, "")
			}
			return settings.PrintTemplate(cmd.OutOrStdout())
		},
	}
	exit.AddJSON(template, "keys, each with name, type, default (as written in the file) and meaning")
	cmd.AddCommand(configCheckCommand(), template)
	return cmd
}

// configCheckCommand is conch peer that stops short of starting one.
func configCheckCommand() *cobra.Command {
	cmd := command()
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
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return checkConfig(cmd, args[0]) }
	return cmd
}

func checkConfig(cmd *cobra.Command, file string) error {
	r := settings.From(cmd)
	if given := r.Given.Value("config"); given != "" {
		return exit.Usage("--config: give only the file, as in conch config check %s", given)
	}
	r.JSON = false // Here --json is about the verdict, not about the log.
	s, err := settings.CheckFile(r, file)
	s.Warn(cmd)
	if err != nil {
		return incorrect(cmd, file, err)
	}
	_, warnings, _ := s.ReadRules() // CheckFile has read them, too.
	for _, warning := range warnings {
		exit.Warn(cmd, "%s", warning)
	}
	v := verdict{File: file, Correct: true, Errors: []string{}, Peer: s.PeerName()}
	if s.Member {
		return exit.Result(cmd, v, "%s is correct for the member in %s\n", file, s.Peer.Dir)
	}
	v.Cluster = cmp.Or(s.Peer.Cluster, "conch")
	return exit.Result(cmd, v, "%s is correct: peer %s of cluster %s\n", file, v.Peer, v.Cluster)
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
	return errors.Join(wrong, exit.Result(cmd, verdict{File: file, Errors: strings.Split(wrong.Error(), "\n")}, ""))
}
