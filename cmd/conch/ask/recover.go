package ask

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/audit"
	"github.com/conchlock/conch/internal/state"
)

// This file has the commands that work on the directory of a peer that is stopped.

func initCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "init NAME DIR",
		Short: "Prepare the directory of a voter of a new managed cluster",
		Long: "Prepare the directory of a voter of a new cluster that is managed from its first start. Run\n" +
			"it once for each voter, as the peer's user. A cluster that has run without managed = true\n" +
			"does not need it.\n\n" +
			"Never run it from a start script, or for a voter that has lost its directory. That voter\n" +
			"could vote twice, and a lock could have two holders. Use conch voters replace for it.\n\n" +
			"As a guard, the peer listens for up to five seconds at its first start, and stops if the\n" +
			"peers of an earlier directory call. That does not help if they cannot reach it.",
		Example: "  conch voters init a /var/lib/conch",
		Args: cobra.MatchAll(exit.Args("the peer", "its state directory"), noneEmpty, func(_ *cobra.Command, args []string) error {
			return algo.PeerName(args[0]).Check()
		}),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, dir := args[0], args[1]
			err := changeStateDir(cmd, dir, func() error { return state.Found(dir, algo.PeerName(name), time.Now()) })
			if err != nil && !errors.Is(err, state.ErrFounded) {
				return err
			}
			return exit.Result(cmd, map[string]string{"peer": name, "dir": dir}, "%s is ready for voter %s of a new cluster: start it with managed = true.\n"+
				"If %[2]s has voted before and has lost its directory, do not start it, or notes can be lost and a lock can have two holders.\n"+
				"Empty the directory again, start the peer, and run conch voters replace %[2]s %[2]s.\n", dir, name)
		},
	}
	exit.AddJSON(cmd, "peer and dir")
	return cmd
}

func noneEmpty(_ *cobra.Command, args []string) error {
	if slices.Contains(args, "") {
		return errors.New("an argument is empty")
	}
	return nil
}

// recoverOptions are the flags of conch voters recover.
type recoverOptions struct {
	authorFlags
	floor       uint64
	yes, dryRun bool
}

func recoverCommand() *cobra.Command {
	var o recoverOptions
	cmd := &cobra.Command{
		Use:   "recover DIR [OTHER-DIR...]",
		Short: "Rebuild the cluster after a majority of the voters is permanently lost",
		Long: "Make the peer of DIR the only voter of a new cluster, with the notes and job records of all\n" +
			"the directories. Give copies of those of all other surviving voters; they are only read.\n" +
			"Stop all peers first, and run this as the peer's user.\n\n" +
			"The command says what is at risk, and asks before it acts. The exit code is 1 if nothing\n" +
			"was changed, except with --dry-run.",
		Example: "  conch voters recover /var/lib/conch /tmp/copy-of-b",
		Args: cobra.MatchAll(exit.ArgsUpTo(exit.Many, "a state directory"), noneEmpty, o.checkAuthor, func(*cobra.Command, []string) error {
			if o.floor >= uint64(algo.MaxTime)/2 {
				return fmt.Errorf("--floor %d: no token is that large", o.floor)
			}
			return nil
		}),
		RunE: o.run,
	}
	o.addAuthor(cmd)
	cmd.Flags().Uint64Var(&o.floor, "floor", 0, "all later tokens exceed this one (default: the wall clock in microseconds, or the highest token in the directories)")
	cmd.Flags().BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "print what would happen, and change nothing")
	cmd.MarkFlagsMutuallyExclusive("yes", "dry-run")
	exit.AddJSON(cmd, "peer, survivors, lost, locks, floor, abstains and done")
	return cmd
}

// recovery is what conch voters recover is about to do.
type recovery struct {
	Peer      string        `json:"peer"`
	Survivors []string      `json:"survivors"` // the voters whose directories were given
	Lost      []string      `json:"lost"`      // the other voters
	Locks     int           `json:"locks"`     // that have a note or job records
	Floor     algo.Token    `json:"floor"`
	Abstains  time.Duration `json:"abstains"` // in nanoseconds
	Done      bool          `json:"done"`

	merged    state.Recovery
	damaged   []string // for each directory with damaged records, a sentence that names them
	undecided uint64   // a version that a directory has accepted and none knows to be in force, or 0
}

func (o *recoverOptions) run(cmd *cobra.Command, dirs []string) error {
	if o.dryRun {
		exit.Ignored(cmd, "with --dry-run", "by", "reason")
	}
	left, err := inspectAll(dirs)
	if err != nil {
		return err
	}
	if err := checkSurvivor(left); err != nil {
		return err
	}
	r := planRecovery(left, algo.Token(max(o.floor, uint64(time.Now().UnixMicro()))))
	if o.dryRun {
		return exit.Result(cmd, r, "%s", r.risks())
	}
	fmt.Fprint(show.Fit(cmd.ErrOrStderr()), r.risks())
	if !o.yes {
		fmt.Fprint(cmd.ErrOrStderr(), "\nType yes to go on: ")
		answer, err := bufio.NewReader(io.LimitReader(input(cmd), 100)).ReadString('\n')
		if _, interrupted := errors.AsType[exit.Error](err); interrupted {
			return err
		}
		if strings.TrimSpace(answer) != "yes" {
			return errors.New("nothing was changed")
		}
	}
	if err := changeStateDir(cmd, dirs[0], func() error { return o.apply(r, dirs[0]) }); err != nil {
		return err
	}
	r.Done = true
	then := "start them, and use conch voters add"
	if r.merged.Configuration.PinsKeys() {
		then = "and let them join again with conch invite and conch join"
	}
	return exit.Result(cmd, r, "%s is the only voter. Start it. Then empty the directories of the other peers, %s.\n", r.Peer, then)
}

// apply records a recovery in the audit log of a directory, and carries it out.
func (o *recoverOptions) apply(r *recovery, dir string) error {
	next := r.merged.Configuration
	if err := audit.New(r.Peer, dir, slog.New(slog.DiscardHandler)).Change("recovery asked for", audit.Change{
		Version: next.Version, Step: r.Peer + " becomes the only voter of a new cluster", Voters: []string{r.Peer},
		TTL: time.Duration(next.TTL).String(), By: o.request.By, Reason: o.request.Reason,
	}); err != nil {
		return err
	}
	return state.Recover(dir, r.merged)
}

// inspectAll reads managed directories of different peers of one cluster.
func inspectAll(dirs []string) (left []state.Contents, err error) {
	for _, dir := range dirs {
		c, err := state.Inspect(dir)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil, fmt.Errorf("%s is not the directory of a peer: it has no %s", dir, state.File)
		case err != nil:
			return nil, err
		case !c.Managed:
			return nil, fmt.Errorf("%s is not managed, so it needs no recovery: start the lost voters again, with empty directories", dir)
		}
		for i, earlier := range left {
			if a, b := earlier.Record.Configuration.Cluster, c.Record.Configuration.Cluster; a != b && a != 0 && b != 0 {
				return nil, fmt.Errorf("%s and %s belong to different clusters, or one of them was recovered already", dirs[i], dir)
			}
			if earlier.Name == c.Name {
				return nil, fmt.Errorf("%s and %s both belong to peer %s", dirs[i], dir, c.Name)
			}
		}
		left = append(left, c)
	}
	return left, nil
}

// checkSurvivor refuses a first directory whose key or CA a later version has withdrawn.
func checkSurvivor(left []state.Contents) error {
	own := left[0].Record.Configuration
	self, _ := own.Member(left[0].Name)
	if own.PinsKeys() && self.Name == "" {
		return fmt.Errorf("%s was removed from the cluster: give the directory of a member first", left[0].Name)
	}
	for _, c := range left {
		switch later := c.Record.Configuration; {
		case later.PinsKeys() != own.PinsKeys():
			return fmt.Errorf("the directories of %s and %s belong to different clusters", left[0].Name, c.Name)
		case own.PinsKeys() && later.Version > own.Version && (later.CA != own.CA || !later.Pins(algo.MemberKey, string(self.Name), self.Key)):
			return fmt.Errorf("%s has missed version %d, in which its key or its CA is no longer valid: recover at %s instead", self.Name, later.Version, c.Name)
		}
	}
	return nil
}

// planRecovery merges directories into the first one. Later tokens are above floor.
func planRecovery(left []state.Contents, floor algo.Token) *recovery {
	self, latest := left[0], left[0].Record.Configuration
	newest, bound := make(map[string]algo.Memo), algo.Duration(0)
	r := &recovery{Peer: string(self.Name), Survivors: []string{}, Lost: []string{}}
	for _, c := range left {
		if c.Damage != "" {
			r.damaged = append(r.damaged, fmt.Sprintf("The records of %s are damaged at %s, and are left out.", c.Damage, c.Name))
		}
		known := c.Record.Configuration
		if known.Version > latest.Version || latest.TTL == 0 {
			latest = known
		}
		floor, bound = max(floor, c.Floor, known.Floor), max(bound, c.Bound)
		if accepted := c.Record.Value; accepted != nil { // It may have come into force.
			floor, bound = max(floor, accepted.Floor), max(bound, accepted.TTL+accepted.TTL/5) // That is the largest drift.
			r.undecided = max(r.undecided, accepted.Version)
		}
		for _, m := range c.Memos {
			if floor = max(floor, m.Number); m.Number > newest[m.Lock].Number {
				newest[m.Lock] = m.Memo
			}
		}
	}
	if r.undecided <= latest.Version {
		r.undecided = 0
	}
	for lock, m := range newest {
		if r.merged.Memos = append(r.merged.Memos, algo.LockMemo{Lock: lock, Memo: m}); m.Text != "" {
			r.Locks++
		}
	}
	for _, voter := range latest.Voters() {
		if slices.ContainsFunc(left, func(c state.Contents) bool { return c.Name == voter && latest.HasVote(voter, c.Record.ID) }) {
			r.Survivors = append(r.Survivors, string(voter))
		} else {
			r.Lost = append(r.Lost, string(voter))
		}
	}
	now, _ := latest.Member(self.Name)
	before, _ := self.Record.Configuration.Member(self.Name)
	only := algo.Member{Name: self.Name, Addr: cmp.Or(now.Addr, before.Addr), Votes: true, Key: now.Key, ClientAddr: now.ClientAddr}
	// The lost voters may have seen the other invitations used.
	latest.Invitations = slices.DeleteFunc(slices.Clone(latest.Invitations), func(i algo.Invitation) bool { return !i.Reusable })
	r.merged.Configuration = algo.Configuration{Version: latest.Version + 1, Members: []algo.Member{only}, TTL: latest.TTL, Policy: latest.Policy}
	r.merged.Floor, r.merged.Bound, r.Floor, r.Abstains = floor, bound, floor, time.Duration(bound)
	return r
}

// risks describes a recovery to the operator who has to vouch for it.
func (r *recovery) risks() string {
	list := func(names []string) string { return cmp.Or(strings.Join(names, ", "), "none") }
	var text strings.Builder
	fmt.Fprintf(&text, "Surviving voters: %s. Lost voters: %s.\n", list(r.Survivors), list(r.Lost))
	switch {
	case len(r.Survivors) <= len(r.Lost):
	case r.undecided > 0:
		fmt.Fprintf(&text, "THE SURVIVORS ARE A MAJORITY, but version %d is undecided. Start them and try conch voters replace first. "+
			"If it is refused because that version would have no majority, and the lost voters cannot come back, only a recovery helps.\n", r.undecided)
	default:
		text.WriteString("THE SURVIVORS ARE A MAJORITY. Start them and use conch voters replace, which risks nothing.\n")
	}
	fmt.Fprintf(&text, "%s becomes the only voter of a new cluster, with the records of %s. It votes %s after its start.\n\n",
		r.Peer, countLocks(r.Locks), r.Abstains.Round(100*time.Millisecond))
	fmt.Fprintf(&text, "At risk:\n"+
		"- A lock can have two holders if the lost voters come back, or were replaced by others that these directories do not know.\n"+
		"- It can also have two if these directories have missed a rise of the TTL. If they may have, wait for the longest TTL that was ever set before you start the peer.\n"+
		"- Notes and job records that only the lost voters had are gone, so a job may run again.\n"+
		"- Tokens go on above %d. If a resource has seen a higher one, because a clock was wrong, give that as --floor.\n", r.Floor)
	if r.merged.Configuration.PinsKeys() {
		text.WriteString("- Clients and reusable invitations stay valid, even if only the lost voters knew that they were revoked. Check them with conch invite --list.\n")
	}
	for _, sentence := range r.damaged {
		fmt.Fprintf(&text, "- %s\n", sentence)
	}
	return text.String()
}
