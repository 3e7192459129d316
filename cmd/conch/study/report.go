package study

import (
	"fmt"
	"io"
	"net/url"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/report"
	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/lab/report/primer"
	"github.com/conchlock/conch/internal/text/words"
)

// reportOptions are the flags of conch report.
type reportOptions struct {
	report.Options
	pdf, html string
	json      bool
	written   written
}

// Report returns conch report.
func Report() *cobra.Command {
	var o reportOptions
	cmd := &cobra.Command{
		Use:   "report DIR [DIR...] -o FILE.pdf",
		Short: "Make a report of one or more runs, as PDF or HTML",
		Long: "Make a report of one or more runs. It opens with a summary of at most two pages: the\n" +
			"verdict, a timeline, the longest wait and its cause, crashes, and the key figures.\n" +
			"--summary writes only that. The rest explains the entries, shows some of them message\n" +
			"by message, and compares the costs with the theory. The logs of all peers are in the\n" +
			"appendix.\n\n" +
			"--assignment writes a report to hand in instead, of at most ten pages before the logs: how\n" +
			"to start the system, the requirements, the algorithm, one contended entry, a crash if a run\n" +
			"has one, and why the algorithm is safe and live. It takes its examples from at most two of\n" +
			"the runs, and warns of each requirement for which no run has evidence.\n\n" +
			"Equal traces give equal files. If a run has several locks, the report shows the one with\n" +
			"the most entries, unless --lock names another.",
		Args: exit.ArgsUpTo(exit.Many, "the directory of a run"),
		RunE: func(cmd *cobra.Command, dirs []string) error {
			if o.pdf == "" && o.html == "" {
				return exit.Usage("-o: name the file to write, as in -o report.pdf or -o report.html")
			}
			if o.html == "" && slices.Contains([]string{".html", ".htm"}, strings.ToLower(filepath.Ext(o.pdf))) {
				o.pdf, o.html = "", o.pdf
			}
			if otherFormat(o.pdf, ".pdf") {
				return exit.Usage("-o %s: a report is a PDF or an HTML page", o.pdf)
			}
			if o.Summary {
				exit.Ignored(cmd, "with --summary, which writes only the summary", "assignment")
			}
			if !o.json {
				return o.write(cmd.ErrOrStderr(), dirs)
			}
			if err := checkBeside(cmd.OutOrStdout(), o.pdf, o.html); err != nil {
				return err
			}
			if err := o.write(cmd.ErrOrStderr(), dirs); err != nil {
				return err
			}
			return o.written.print(cmd.OutOrStdout())
		},
	}
	f := cmd.Flags()
	f.StringVarP(&o.pdf, "output", "o", "", "file to write: a PDF, or an HTML page if the name ends in .html")
	f.StringVar(&o.html, "html", "", "also write the report to this file, as an HTML page")
	f.BoolVar(&o.Summary, "summary", false, "write only the summary")
	f.BoolVar(&o.Assignment, "assignment", false, "write the short report to hand in")
	f.StringVar(&o.Title, "title", "", "title of the report (default: chosen to fit the runs)")
	f.StringVar(&o.Author, "author", "", "author of the report")
	f.StringVar(&o.Repository, "repository", "", "URL of the source code (default: the name of the Go module)")
	f.StringVar(&o.Lock, "lock", "", "name of the lock (default: in each run, the one with the most entries)")
	f.BoolVar(&o.json, "json", false, writtenUsage)
	return cmd
}

// write makes the report. It says on w what it has done.
func (o *reportOptions) write(w io.Writer, dirs []string) error {
	if u, err := url.Parse(o.Repository); o.Repository != "" && (err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http") {
		return exit.Usage("--repository %q: use a URL, as in https://example.org/conch", o.Repository)
	}
	if o.pdf != "" && filepath.Clean(o.pdf) == filepath.Clean(o.html) {
		return exit.Usage("--html %s is also the file of -o; name another", o.html)
	}
	type form struct {
		flag, path string
		render     func(*document.Document, io.Writer) error
		out        *output
	}
	var forms []form
	var err error
	for _, f := range []form{
		{flag: "-o", path: o.pdf, render: (*document.Document).PDF},
		{flag: "--html", path: o.html, render: (*document.Document).HTML},
	} {
		if f.path == "" {
			continue
		}
		if f.out, err = createOutput(f.flag, f.path); err != nil {
			return err
		}
		defer f.out.discard()
		forms = append(forms, f)
	}
	o.Module, o.Algorithms = module(), reportAlgorithm
	o.Warn = func(text string) { o.written.warn(w, "%s", text) }
	made, err := report.Compose(dirs, o.Options)
	if err != nil {
		return err
	}
	made.Lacking = func(letters []rune) { o.written.warn(w, "%s", lacking(letters)) }
	for _, f := range forms {
		if err := f.render(made, f.out); err != nil {
			return fmt.Errorf("%s: %w", f.path, err)
		}
	}
	for _, f := range forms {
		if err := f.out.commit(); err != nil {
			return err
		}
		o.written.Files = append(o.written.Files, f.path)
		fmt.Fprintf(w, "conch: wrote %s\n", f.path)
	}
	if o.Repository == "" {
		fmt.Fprintf(w, "conch: it names the module, %s, because --repository is not set\n", module())
	}
	return nil
}

// lacking says which letters the fonts of a PDF do not have.
func lacking(letters []rune) string {
	var names []string
	for _, r := range letters {
		names = append(names, fmt.Sprintf("%c (%U)", r, r))
	}
	return fmt.Sprintf("the PDF fonts lack %s, so the PDF has their numbers instead, as in %s; --html has the letters", words.List(names), strings.Trim(strconv.QuoteRuneToASCII(letters[0]), "'"))
}

// reportAlgorithm is what is known of an algorithm; nil if nothing is.
func reportAlgorithm(name string) *report.Algorithm {
	about := primer.Of(name)
	if _, err := roster.New(name); err != nil || about == nil {
		return nil
	}
	cost, _ := roster.CostOf(name)
	return &report.Algorithm{Name: name, Primer: about, Light: report.Formula(cost.Light), Heavy: report.Formula(cost.Heavy)}
}

// module is the path of the Go module that this program was built from.
func module() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Path != "" {
		return info.Main.Path
	}
	return "github.com/conchlock/conch"
}
