package secure

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/rights"
	"github.com/conchlock/conch/internal/rules"
	"github.com/conchlock/conch/internal/tomlfile"
)

// Rules returns conch rules.
func Rules() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rules",
		Short: "Check the access rules for locks",
		Long: `Check the access rules for locks. A peer reads them with
conch peer --rules FILE, and notices when the file changes. Each rule has three keys, with a
string or a list of strings:

  who    user:NAME or group:NAME   a process at the peer's Unix socket
         program:NAME, peer:NAME   a certificate with that name (see conch tls)
         anyone                    everybody, known or not
  locks  a name, or a prefix followed by *
  may    see     who holds the lock, and who waits
         take    the lock
         ask     its holder to release it
         end     somebody else's hold
         voters  change the voters, their addresses and the TTL; only with locks = "*"

Anything that no rule allows is refused. Rules only allow, so their order does not matter.
Each of the other rights includes see. A client can always release its own locks.`,
		Example: rulesExamples,
		Args:    exit.Args(),
		RunE: func(*cobra.Command, []string) error {
			return exit.Usage("use conch rules check FILE")
		},
	}
	cmd.AddCommand(checkRules())
	return cmd
}

// rulesExamples are three files.
const rulesExamples = `  # Everybody goes on as before, but only operators end the holds of others.
  [[rule]]
  who = "anyone"
  locks = "*"
  may = ["take", "ask"]

  [[rule]]
  who = "group:ops"
  locks = "*"
  may = "end"

  # Each job takes its own locks, and only a deployment takes those of the deployment.
  [[rule]]
  who = "user:backup"
  locks = ["backup-*", "nightly-report"]
  may = "take"

  [[rule]]
  who = ["user:deploy", "program:ci"]
  locks = "deploy-*"
  may = ["take", "ask"]

  # A dashboard on another machine sees everything, and changes nothing.
  [[rule]]
  who = "program:dashboard"
  locks = "*"
  may = "see"`

func checkRules() *cobra.Command {
	var who, lock string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "check FILE [--who WHO --lock NAME]",
		Short: "Report all errors in a file of rules, or explain what they decide",
		Long: "Report all errors in a file of rules, and what is suspicious about them. With --who and\n" +
			"--lock, also say what that user or program may do with that lock, and by which rule. The\n" +
			"exit code is 0 if the file is correct, and otherwise 64.",
		Example: "  conch rules check rules.toml\n" +
			"  conch rules check rules.toml --who user:backup --lock nightly-report",
		Args: exit.Args("the rules file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if (who == "") != (lock == "") {
				return exit.Usage("--who and --lock go together, as in --who user:backup --lock nightly-report")
			}
			return runCheckRules(cmd, args[0], who, lock, asJSON)
		},
	}
	cmd.Flags().StringVar(&who, "who", "", "explain what this user or program may do: user:NAME, program:NAME, peer:NAME or anyone")
	cmd.Flags().StringVar(&lock, "lock", "", "with --who: the name of the lock")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the warnings and decisions as JSON")
	return cmd
}

func runCheckRules(cmd *cobra.Command, path, who, lock string, asJSON bool) error {
	text, err := tomlfile.Read(path)
	if err != nil {
		return err
	}
	set, warnings, err := rules.Parse(path, text, rules.OnMachine)
	if err != nil {
		return exit.Usage("%w", err)
	}
	for _, warning := range warnings {
		fmt.Fprintf(cmd.ErrOrStderr(), "conch: %s\n", warning)
	}
	result := checked{File: path, Warnings: append([]string{}, warnings...)}
	if who != "" {
		if err := result.decide(set, who, lock); err != nil {
			return err
		}
	}
	if asJSON {
		return json.NewEncoder(cmd.OutOrStdout()).Encode(result)
	}
	return result.write(cmd.OutOrStdout())
}

// checked is what conch rules check says of a correct file.
type checked struct {
	File      string     `json:"file"`
	Warnings  []string   `json:"warnings"`
	Who       string     `json:"who,omitempty"`
	Lock      string     `json:"lock,omitempty"`
	Decisions []decision `json:"decisions,omitempty"`
}

// decision says whether an action is allowed, and by the rule in which line.
type decision struct {
	Action  string `json:"action"`
	Allowed bool   `json:"allowed"`
	Line    int    `json:"line,omitempty"`
}

// decide finds out what somebody may do with a lock.
func (c *checked) decide(set *rules.Set, who, lock string) error {
	identity, err := rules.Named(who)
	if err != nil {
		return exit.Usage("--who: %w", err)
	}
	if c.Lock, err = algo.LockName(lock); err != nil {
		return exit.Usage("--lock: %w", err)
	}
	c.Who = called(identity)
	for i, word := range rights.Words {
		line := set.Why(identity, 1<<i, c.Lock)
		if line != 0 || 1<<i != rules.Voters { // That right is not about this lock.
			c.Decisions = append(c.Decisions, decision{word, line != 0, line})
		}
	}
	return nil
}

func (c *checked) write(out io.Writer) error {
	if c.Who == "" {
		_, err := fmt.Fprintf(out, "%s is correct\n", c.File)
		return err
	}
	fmt.Fprintf(out, "%s and lock %s:\n", c.Who, c.Lock)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, d := range c.Decisions {
		text := "no"
		if d.Allowed {
			text = fmt.Sprintf("yes, by the rule in line %d", d.Line)
		}
		fmt.Fprintf(table, "  %s\t%s\n", d.Action, text)
	}
	return table.Flush()
}

// called returns somebody's name, with the groups.
func called(who rules.Identity) string {
	switch groups := who.Groups(); {
	case who.Anonymous():
		return "anyone"
	case len(groups) > 0:
		return fmt.Sprintf("%s (%s)", who, strings.Join(groups, ", "))
	}
	return who.String()
}
