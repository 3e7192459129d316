package study

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/playground"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/lab/check"
	"github.com/conchlock/conch/internal/lab/cluster"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/lab/report/story"
	"github.com/conchlock/conch/internal/text/words"
)

// demoOptions are the flags of conch demo.
type demoOptions struct {
	cluster.Config
	page    bool
	crash   bool
	report  bool
	explain bool
	json    bool
}

const (
	demoPeersMax   = 31
	demoEntriesMax = 10000
	demoKillsMax   = 100
	demoStories    = 3           // how many entries are told in full
	demoKillTTL    = time.Second // short, so that it does not take long until the others go on
)

// Demo returns conch demo.
func Demo() *cobra.Command {
	var o demoOptions
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Start peers on this machine, let them compete, and show what happened",
		Long: "Start peers as separate processes on the loopback interface, let each of them enter the\n" +
			"critical section a few times, and check the whole run. With --crash, the peer that is\n" +
			"inside is killed and later started again; with --kill, other peers are. With --explain,\n" +
			"explain message by message how the first peers entered. The exit code is 0 if the run was\n" +
			"sound, 1 if it was not, and 2 if this cannot be determined.",
		Args: exit.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error { return runDemo(cmd, &o) },
	}
	f := cmd.Flags()
	f.IntVar(&o.Peers, "peers", 3, "number of peers")
	f.IntVar(&o.Entries, "entries", 3, "how often each peer enters the critical section")
	f.StringVar(&o.Algorithm, "algorithm", roster.Default, roster.Choices())
	addDiscovery(cmd, &o.Discovery)
	f.Uint64Var(&o.Seed, "seed", 0, "determines when peers want the lock (default: a random seed, which is printed)")
	f.StringVar(&o.Dir, "dir", "", "new or empty directory for everything about the run (default: a new one in runs)")
	f.BoolVar(&o.crash, "crash", false, "kill the peer in the critical section, and start it again later")
	f.IntVar(&o.Kill, "kill", 0, "how many times to kill a peer that is not inside, and start it again later")
	f.IntVar(&o.Guests, "guests", 0, "with --discovery serf: number of additional peers without a vote, which join during the run, make their entries, and leave")
	f.DurationVar(&o.TTL, "ttl", 0, "TTL of the peers (default: that of conch peer; 1s with --crash, --kill or Serf)")
	f.BoolVar(&o.explain, "explain", false, "explain how the first peers entered, and list everything that was checked")
	f.BoolVar(&o.report, "report", false, "also write report.pdf and report.html into the directory of the run")
	f.BoolVar(&o.json, "json", false, "print only the verdict, as JSON")
	f.BoolVar(&o.page, "play", false, "show the peers on a page in the browser, where they can be paused, killed and started again, until interrupted")
	cmd.AddCommand(prepare())
	return cmd
}

// complete checks the flags and makes the directory.
func (o *demoOptions) complete() error {
	if o.Peers < 1 || o.Peers > demoPeersMax {
		return exit.Usage("--peers %d: use 1 to %d", o.Peers, demoPeersMax)
	}
	if o.Entries < 1 || o.Entries > demoEntriesMax {
		return exit.Usage("--entries %d: use 1 to %d", o.Entries, demoEntriesMax)
	}
	if _, err := roster.New(o.Algorithm); err != nil {
		return exit.Usage("--algorithm: %w", err)
	}
	if err := checkDiscovery(o.Discovery); err != nil {
		return err
	}
	if err := o.completeFaults(); err != nil {
		return err
	}
	if o.Seed == 0 {
		o.Seed = rand.Uint64N(1<<32) + 1
	}
	if o.crash {
		o.KillHolder = 1 + int(o.Seed%2)
	}
	if o.Dir == "" {
		o.Dir = filepath.Join("runs", fmt.Sprintf("%s-%d", time.Now().Format("20060102-150405"), o.Seed))
	}
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return exit.With(exit.Unknown, fmt.Errorf("--dir: %w", err))
	}
	files, err := os.ReadDir(o.Dir)
	if err != nil {
		return exit.With(exit.Unknown, fmt.Errorf("--dir: %w", err))
	}
	if len(files) > 0 {
		return exit.Usage("--dir %s is not empty; name a new directory", o.Dir)
	}
	return nil
}

// completeFaults checks the flags about what is done to the peers.
func (o *demoOptions) completeFaults() error {
	switch {
	case o.crash && o.Peers < 2:
		return exit.Usage("--crash needs --peers 2 or more, so that a peer is left")
	case o.Kill < 0 || o.Kill > demoKillsMax:
		return exit.Usage("--kill %d: use 0 to %d", o.Kill, demoKillsMax)
	case o.page && (o.crash || o.Kill > 0 || o.Guests > 0):
		return exit.Usage("--play: kill peers on the page, and leave out --crash, --kill and --guests")
	case o.Kill > 0 && o.Peers < 3:
		return exit.Usage("--kill needs --peers 3 or more, because only a minority is killed at a time")
	case o.TTL != 0 && o.TTL < conch.MinTTL:
		return exit.Usage("--ttl %s: the minimum is %s", o.TTL, conch.MinTTL)
	}
	if o.TTL == 0 && (o.crash || o.Kill > 0 || o.Discovery == "serf") {
		o.TTL = demoKillTTL
	}
	return o.completeGuests()
}

// completeGuests checks the flags about who comes later.
func (o *demoOptions) completeGuests() error {
	switch {
	case o.Guests == 0:
		return nil
	case o.Guests < 0 || o.Peers+o.Guests > demoPeersMax:
		return exit.Usage("--guests %d: at most %d together with the peers", o.Guests, demoPeersMax)
	case o.Discovery != "serf":
		return exit.Usage("--guests needs --discovery serf: a fixed list of peers has no guests")
	case !roster.Leases(o.Algorithm):
		return exit.Usage("--guests: %s needs every peer, so peers cannot come and go", o.Algorithm)
	}
	return nil
}

// runDemo runs the demo from start to verdict.
func runDemo(cmd *cobra.Command, o *demoOptions) error {
	if o.page {
		exit.Ignored(cmd, "with --play: the peers go on until they are interrupted", "entries")
	}
	if o.json {
		exit.Ignored(cmd, "with --json, which prints only the verdict", "explain")
	}
	if err := o.complete(); err != nil {
		return err
	}
	out := cmd.OutOrStdout()
	if o.json {
		out = io.Discard
	}
	each := words.Count(o.Entries, "entry") + " each, "
	if o.page {
		each = "" // until somebody ends it
	}
	fmt.Fprintf(out, "%s, %s, %sseed %d\n", words.Count(o.Peers, "peer"), o.Algorithm, each, o.Seed)
	fmt.Fprintf(out, "everything about the run is in %s\n", o.Dir)
	if o.TTL > 0 && o.explain {
		what := "silence is noticed within that time"
		if roster.Leases(o.Algorithm) {
			what = "a hold lasts that long if its holder falls silent"
		}
		fmt.Fprintf(out, "the TTL is %s: %s\n", o.TTL, what)
	}

	if err := o.play(cmd, out); err != nil {
		return exit.With(exit.Unknown, fmt.Errorf("%w; see %s, and run conch check on it", err, o.Dir))
	}
	verdict, err := check.Dir(o.Dir)
	if err != nil {
		return exit.With(exit.Unknown, err)
	}
	if err := writeJSON(filepath.Join(o.Dir, "verdict.json"), verdict); err != nil {
		return err
	}
	if o.report {
		r := reportOptions{pdf: filepath.Join(o.Dir, "report.pdf"), html: filepath.Join(o.Dir, "report.html")}
		if err := r.write(cmd.ErrOrStderr(), []string{o.Dir}); err != nil {
			return err
		}
	}
	if o.json {
		if err := printJSON(cmd.OutOrStdout(), verdict); err != nil {
			return err
		}
		return verdictError(verdict)
	}
	if !o.explain {
		return o.summarize(out, verdict)
	}
	last, err := o.tellFirst(out, verdict)
	if err != nil {
		return err
	}
	fmt.Fprintln(out)
	if err := verdict.WriteText(out); err != nil {
		return err
	}
	fmt.Fprintf(out, "\nNext: %s explain %s --entry %d; the logs are %s\n",
		invocation(), o.Dir, last, filepath.Join(o.Dir, "*.log"))
	return verdictError(verdict)
}

// readStories reads the traces of a short run. What is wrong with them is for the verdict to
// say.
func readStories(dir, lock string) (*story.Stories, error) {
	m, err := history.MergeDir(dir, true)
	if err != nil {
		return nil, err
	}
	stories, err := story.Collect(m.Events(), lock)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return stories, nil
}

// tell tells the k-th entry, below an introduction.
func tell(w io.Writer, stories *story.Stories, k int, intro string) error {
	s, err := stories.Tell(k)
	if err != nil {
		return err
	}
	return printStory(w, s, intro)
}

// tellFirst tells how the first got in, and who came after a holder that was
// killed. It returns the number of the last entry that it told.
func (o *demoOptions) tellFirst(out io.Writer, verdict *check.Report) (int, error) {
	stories, err := readStories(o.Dir, cluster.Lock)
	if err != nil {
		return 0, exit.With(exit.Unknown, err)
	}
	fmt.Fprintf(out, "\nHow the first peers entered. %s\n", legend)
	told := min(demoStories, stories.Entries())
	for k := range told {
		if err := tell(out, stories, k+1, ""); err != nil {
			return 0, err
		}
	}
	for _, x := range verdict.Broken {
		if k := stories.After(x.Token); x.Lock == cluster.Lock && x.How == "killed" && k > told {
			told = k
			fmt.Fprintf(out, "\nAfter the crash: %s.\n", x.Text)
			if err := tell(out, stories, k, ""); err != nil {
				return 0, err
			}
			break
		}
	}
	return told, nil
}

// play runs the peers. Without --explain it shows them meanwhile, at a terminal or on the page.
func (o *demoOptions) play(cmd *cobra.Command, out io.Writer) error {
	if o.page { // they compete for hours, slowly enough to follow
		cfg := o.Config
		cfg.Entries, cfg.Every, cfg.Work = demoEntriesMax, 4*time.Second, 1500*time.Millisecond
		return playground.ShowCluster(cmd, cfg)
	}
	ctx := cmd.Context()
	if o.explain || o.json {
		return cluster.Run(ctx, o.Config, out)
	}
	if width := show.Columns(out); width > 0 && show.Redraws(out) {
		return o.playSlowly(ctx, out, width)
	}
	var news strings.Builder
	err := cluster.Run(ctx, o.Config, &news)
	writeFirst(out, news.String(), newsShown)
	return err
}

const (
	newsShown  = 8 // lines of what was done to the peers
	lanesShown = 7 // peers
	lanesWidth = 40
)

// summarize tells what became of the run, in a few lines.
func (o *demoOptions) summarize(out io.Writer, verdict *check.Report) error {
	m, err := history.MergeDir(o.Dir, true)
	if err != nil {
		return exit.With(exit.Unknown, err)
	}
	var text strings.Builder
	l := newLanes(m)
	l.write(&text, lanesWidth, func(p *lane) string {
		return fmt.Sprintf("%s, %s sent", words.Count(p.entries, "entry"), words.Count(p.messages, "message"))
	})
	fmt.Fprint(out, paint(out, fmt.Sprintf("\n%s, in %s\n", legendOfLanes, l.end.Sub(l.begin).Round(time.Millisecond))))
	writeFirst(out, paint(out, text.String()), lanesShown)
	if verdict.Verdict == check.True {
		fmt.Fprint(out, paint(out, "\nVerdict: sound. No two peers held the lock at the same time, and every request was answered.\n"))
	} else if err := verdict.WriteText(out); err != nil {
		return err
	}
	fmt.Fprintf(out, "\nTry next:\n  %s explain %s --entry 2\n  %[1]s diagram %[2]s -o run.svg\n  %[1]s report %[2]s %[3]s\n", invocation(), o.Dir, studentFlags)
	return verdictError(verdict)
}

// writeFirst writes the first lines of a text, and how many more there are.
func writeFirst(out io.Writer, text string, most int) {
	lines := strings.SplitAfter(text, "\n")
	lines = lines[:len(lines)-1]
	fmt.Fprint(out, strings.Join(lines[:min(len(lines), most)], ""))
	if more := len(lines) - most; more > 0 {
		fmt.Fprintf(out, "and %d more\n", more)
	}
}

// invocation is how this program was started, as far as others can do it too.
func invocation() string {
	if strings.Contains(os.Args[0], "go-build") {
		return "go run ./cmd/conch"
	}
	return "conch"
}

func addDiscovery(cmd *cobra.Command, discovery *string) {
	cmd.Flags().StringVar(discovery, "discovery", "file", "how peers learn of each other: file, flags or serf")
}

func checkDiscovery(discovery string) error {
	if !slices.Contains([]string{"file", "flags", "serf"}, discovery) {
		return exit.Usage("--discovery %q: use file, flags or serf", discovery)
	}
	return nil
}
