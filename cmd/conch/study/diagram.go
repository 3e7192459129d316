package study

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/lab/report"
	"github.com/conchlock/conch/internal/lab/report/drawing"
	"github.com/conchlock/conch/internal/lab/report/spacetime"
)

// diagramOptions are the flags of conch diagram.
type diagramOptions struct {
	lock     string
	entry    int
	from, to moment
	upkeep   bool
	output   string
	json     bool
	written  written
}

// The width of a picture, in points: at least diagramWidth, and for each peer
// lifelineWidth, so that labels find room. Its height is what it needs.
const (
	diagramWidth  = 760
	lifelineWidth = 60
)

// Diagram returns conch diagram.
func Diagram() *cobra.Command {
	var o diagramOptions
	cmd := &cobra.Command{
		Use:   "diagram DIR -o FILE.svg",
		Short: "Draw what the peers did as a space-time diagram",
		Long: "Draw what the peers did as a space-time diagram: a line for each peer, arrows for the\n" +
			"messages between them, and bars where a peer waits for the lock or holds it. Time runs\n" +
			"downwards, step by step. The output is an SVG file; point at anything in it for details.\n" +
			"With --entry, it shows the time from a request to the end of its hold, and highlights\n" +
			"what led to the entry.",
		Args: exit.Args("the directory of a run"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.check(cmd); err != nil {
				return err
			}
			return diagram(cmd, args[0], &o)
		},
	}
	f := cmd.Flags()
	f.StringVarP(&o.output, "output", "o", "", "SVG file to write")
	f.StringVar(&o.lock, "lock", "", "name of the lock (default: the only one in the traces)")
	f.IntVar(&o.entry, "entry", 0, "only show this entry of the lock and what is around it; entries are counted from 1, in the order of their tokens")
	f.Var(&o.from, "from", "start at this time, in ms since the beginning of the run, or with a unit, such as 1.5s")
	f.Var(&o.to, "to", "end at this time instead of the end of the run")
	f.BoolVar(&o.upkeep, "upkeep", false, "also show the messages that no entry needs")
	f.BoolVar(&o.json, "json", false, writtenUsage)
	return cmd
}

// check says what is wrong with the flags.
func (o *diagramOptions) check(cmd *cobra.Command) error {
	f := cmd.Flags()
	switch {
	case !f.Changed("output"):
		return exit.Usage("-o: name the file to write, as in -o run.svg")
	case otherFormat(o.output, ".svg"):
		return exit.Usage("-o %s: the output is an SVG; browsers and drawing programs can convert it", o.output)
	case f.Changed("entry") && o.entry < 1:
		return exit.Usage("--entry %d: entries are counted from 1", o.entry)
	case o.entry > 0 && (f.Changed("from") || f.Changed("to")):
		return exit.Usage("--entry already selects the time; omit --from and --to")
	case f.Changed("to") && o.to <= o.from:
		return exit.Usage("--to %v is not after --from %v", &o.to, &o.from)
	case o.json:
		return checkBeside(cmd.OutOrStdout(), o.output)
	}
	return nil
}

// diagram reads the traces and writes the picture.
func diagram(cmd *cobra.Command, dir string, o *diagramOptions) error {
	out, err := createOutput("-o", o.output)
	if err != nil {
		return err
	}
	defer out.discard()
	options := spacetime.Options{Lock: o.lock, From: time.Duration(o.from), To: time.Duration(o.to), Upkeep: o.upkeep}
	if o.entry > 0 {
		_, path, problem, err := report.Explain(dir, o.lock, o.entry)
		if err != nil {
			return blame(err, suspect(dir, problem))
		}
		options.Path = path
	}
	if options.Begin, err = runBegin(dir); err != nil {
		return err
	}
	events, err := history.MergeDir(dir, true)
	if err != nil {
		return err
	}
	timeline, err := spacetime.Collect(events, options)
	var problem error
	if problems := events.Problems(); len(problems) > 0 {
		problem = suspect(dir, problems[0])
	}
	if err != nil {
		return blame(fmt.Errorf("%s: %w", dir, err), problem)
	}
	if problem != nil {
		o.written.warn(cmd.ErrOrStderr(), "the traces have gaps, so the diagram may have gaps, too: %v", problem)
	}
	picture := timeline.Pages(max(diagramWidth, lifelineWidth*float64(timeline.Peers())), 0)[0]
	if err := picture.SVG(out); err != nil {
		return err
	}
	if err := out.commit(); err != nil {
		return err
	}
	tellDiagram(cmd.ErrOrStderr(), o, timeline, picture)
	if o.json {
		o.written.Files = []string{o.output}
		return o.written.print(cmd.OutOrStdout())
	}
	return nil
}

// tellDiagram says what was drawn, and what was not.
func tellDiagram(w io.Writer, o *diagramOptions, t *spacetime.Timeline, picture *drawing.Drawing) {
	fmt.Fprintf(w, "conch: %s shows: %s\n", o.output, picture.Title)
	const choose = "choose others with --from and --to, or with --entry"
	if left := t.Left(); left > 0 {
		o.written.warn(w, "it shows the first %d messages; %d more follow: %s", t.Messages(), left, choose)
	} else if t.Cut() {
		o.written.warn(w, "it shows the first entries, and more follow: %s", choose)
	}
}

// runBegin returns when the first event of a run was recorded.
func runBegin(dir string) (time.Time, error) {
	readers, _, err := history.Dir(dir, true)
	if err != nil {
		return time.Time{}, err
	}
	var begin time.Time
	for _, r := range readers {
		var l history.Line
		// What is wrong with a trace is said by who reads all of it.
		if err := r.Next(&l); err == nil && (begin.IsZero() || l.At.Before(begin)) {
			begin = l.At
		}
		r.Close()
	}
	return begin, nil
}

// moment is a flag that holds a time since the beginning of a run: a number of
// milliseconds, or a duration with its unit.
type moment time.Duration

func (m *moment) String() string { return time.Duration(*m).String() }
func (m *moment) Type() string   { return "ms" }

func (m *moment) Set(text string) error {
	if strings.Trim(text, "+-0123456789.") == "" {
		text += "ms"
	}
	d, err := period.ParseDuration(text)
	if err != nil {
		return fmt.Errorf("write milliseconds, as 1500, or a time with its unit, as 1.5s")
	}
	if d < 0 {
		return fmt.Errorf("times are counted from the beginning of the run")
	}
	*m = moment(d)
	return nil
}
