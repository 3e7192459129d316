package secure

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/rights"
	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/access/secret"
	"github.com/conchlock/conch/internal/text/tomlfile"
)

// checkOptions are the flags of conch rules check.
type checkOptions struct {
	who, credentialFile, lock string
	json                      bool
}

func checkRules() *cobra.Command {
	var o checkOptions
	cmd := &cobra.Command{
		Use:   "check [FILE] [--who WHO | --credential-file FILE] [--lock NAME]",
		Short: "Report all errors in a file of rules, or explain what a client may do",
		Long: "Report all errors in a file of rules, and what is suspicious about them. With --who and\n" +
			"--lock, also say what that user or program may do with that lock, and by which rule.\n\n" +
			"With --credential-file, show the rights in a credential. Its client may do what both those\n" +
			"rights and the rules allow. Leave out FILE for a peer without rules. No peer is asked, so the\n" +
			"credential may have been revoked.\n\n" +
			"The exit code is 0 if the files are correct, and otherwise 64.",
		Example: "  conch rules check rules.toml\n" +
			"  conch rules check rules.toml --who user:backup --lock nightly-report\n" +
			"  conch rules check --credential-file billing.credential",
		Args: func(cmd *cobra.Command, args []string) error {
			if o.credentialFile != "" {
				return exit.ArgsUpTo(1)(cmd, args)
			}
			return exit.Args("the rules file")(cmd, args)
		},
		RunE: o.run,
	}
	cmd.Flags().StringVar(&o.who, "who", "", "explain what this user or program may do: user:NAME, program:NAME, peer:NAME or anyone")
	cmd.Flags().StringVar(&o.credentialFile, "credential-file", "", "explain what the client with the credential in this file may do")
	cmd.Flags().StringVar(&o.lock, "lock", "", "with --who or --credential-file: the name of the lock")
	cmd.Flags().BoolVar(&o.json, "json", false, "print the warnings and decisions as JSON")
	cmd.MarkFlagsMutuallyExclusive("who", "credential-file")
	return cmd
}

func (o *checkOptions) run(cmd *cobra.Command, args []string) (err error) {
	if o.credentialFile == "" && (o.who == "") != (o.lock == "") {
		return exit.Usage("--who and --lock go together, as in --who user:backup --lock nightly-report")
	}
	result := checked{Warnings: []string{}}
	if len(args) > 0 {
		err = result.readRules(args[0])
	}
	switch {
	case err != nil:
	case o.credentialFile != "":
		err = result.readCredential(o.credentialFile)
	case o.who != "":
		err = result.name(o.who)
	}
	for _, warning := range result.Warnings {
		fmt.Fprintf(cmd.ErrOrStderr(), "conch: %s\n", warning)
	}
	if err == nil && o.lock != "" {
		err = result.decide(o.lock)
	}
	switch {
	case err != nil:
		return err
	case o.json:
		return json.NewEncoder(cmd.OutOrStdout()).Encode(result)
	}
	return result.write(cmd.OutOrStdout())
}

// checked is what conch rules check says of correct files.
type checked struct {
	File      string     `json:"file"`
	Warnings  []string   `json:"warnings"`
	Who       string     `json:"who,omitempty"`
	Lock      string     `json:"lock,omitempty"`
	Decisions []decision `json:"decisions,omitempty"`
	Limited   bool       `json:"limited,omitempty"` // The credential has Rights for some Locks.
	Rights    []string   `json:"rights,omitempty"`
	Locks     []string   `json:"locks,omitempty"`
	Caveat    string     `json:"caveat,omitempty"` // what the decisions leave out

	set      *rules.Set // nil without a file
	identity rules.Identity
	invited  bool // The identity is that of a credential.
}

// decision says whether an action is allowed, and by the rule in which line.
type decision struct {
	Action  string `json:"action"`
	Allowed bool   `json:"allowed"`
	Line    int    `json:"line,omitempty"`

	text string
}

func (c *checked) readRules(path string) error {
	text, err := tomlfile.Read(path)
	if err != nil {
		return err
	}
	set, warnings, err := rules.Parse(path, text, rules.OnMachine)
	if err != nil && secret.In(string(text)) {
		return exit.Usage("%s has a secret, and no rules; to see the rights of a credential, use --credential-file %[1]s", path)
	} else if err != nil {
		return exit.Usage("%w", err)
	}
	c.File, c.set, c.Warnings = path, set, append(c.Warnings, warnings...)
	return nil
}

func (c *checked) readCredential(path string) error {
	found, err := credential.Read(path)
	var cert *x509.Certificate
	if err == nil {
		cert, err = x509.ParseCertificate(found.Cert)
	}
	var id certs.Identity
	if err == nil {
		id, err = certs.Of(cert)
	}
	if err != nil {
		return exit.Usage("--credential-file: %w", err)
	}
	limit := rights.Decode(certs.Rights(cert))
	c.identity, c.invited = rules.Program(id.Name).Within(limit), true
	if c.Who, c.Limited = c.identity.String(), limit != nil; c.Limited {
		c.Rights, c.Locks = limit.May(), limit.Locks()
	}
	if !c.set.Named(rules.Program(id.Name)) {
		c.Warnings = append(c.Warnings, fmt.Sprintf("no rule is for %s, so a peer with these rules refuses all its calls", c.Who))
	}
	return nil
}

// name finds the identity that a rule would name so.
func (c *checked) name(who string) (err error) {
	if c.identity, err = rules.Named(who); err != nil {
		return exit.Usage("--who: %w", err)
	}
	c.Who, c.Caveat = called(c.identity), caveat(c.identity)
	return nil
}

// caveat says how somebody's real power differs from what the rules decide.
func caveat(who rules.Identity) string {
	const invites = "can invite machines at the peer's socket, and so controls a cluster from conch init, whatever the rules say."
	switch _, isPeer := who.PeerName(); {
	case who.Root():
		return "Root, also in a container, " + invites
	case who.Local():
		return "If the peer runs as this user, the user " + invites
	case isPeer:
		return "Every member controls the cluster, whatever the rules say, even if it has no vote."
	case !who.Anonymous():
		return "A limited credential may allow less. To include its rights, use --credential-file instead of --who."
	}
	return ""
}

// decide finds out what the identity may do with a lock.
func (c *checked) decide(lock string) (err error) {
	if c.Lock, err = algo.LockName(lock); err != nil {
		return exit.Usage("--lock: %w", err)
	}
	for i, word := range rights.Words {
		do := rights.Action(1 << i)
		d := decision{Action: word, Allowed: c.set.Allowed(c.identity, do, c.Lock), text: "no"}
		switch {
		case do == rights.Voters && (!d.Allowed || c.set == nil && !c.Limited): // That right is not about this lock.
			continue
		case !c.identity.Rights().Allow(do, c.Lock):
			d.text = "no, its credential does not allow that"
		case c.set == nil:
			d.text = "yes, at a peer without rules"
		case d.Allowed:
			d.Line = c.set.Why(c.identity, do, c.Lock)
			d.text = fmt.Sprintf("yes, by the rule in line %d", d.Line)
		}
		c.Decisions = append(c.Decisions, d)
	}
	return nil
}

func (c *checked) write(out io.Writer) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if c.File != "" && c.Lock == "" {
		fmt.Fprintf(table, "%s is correct\n", c.File)
	}
	if c.invited {
		fmt.Fprintf(table, "The rights in the credential of %s: %s\n", c.Who, c.identity.Rights())
	}
	if c.Lock != "" {
		fmt.Fprintf(table, "%s and lock %s:\n", c.Who, c.Lock)
	}
	for _, d := range c.Decisions {
		fmt.Fprintf(table, "  %s\t%s\n", d.Action, d.text)
	}
	if c.Caveat != "" {
		fmt.Fprintln(table, c.Caveat)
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
