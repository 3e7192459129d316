package crontab

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/pflag"

	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/text/age"
	"github.com/conchlock/conch/internal/text/words"
)

// comment is a conch comment that has been read.
type comment struct {
	line  int
	text  string
	name  string // as it is written, or ""
	flags Job
}

// defaultJob has one attempt and no time limit, because cron neither repeats nor kills a job. It
// keeps no output, which may have secrets.
func defaultJob() Job {
	return Job{Attempts: 1, RetryAfter: 10 * time.Second, CatchUp: DefaultCatchUp, Grace: memo.DefaultGrace, Lease: 5 * time.Minute}
}

// FlagUsages returns the help for the flags of a conch comment.
func FlagUsages() string {
	var text strings.Builder
	flagSet(new(defaultJob())).VisitAll(func(f *pflag.Flag) { // pflag would add [=true|false].
		name, usage := strings.TrimSuffix(f.Name+" "+f.Value.Type(), " bool"), f.Usage
		if f.DefValue != "0" && f.DefValue != "false" {
			usage += " (default " + f.DefValue + ")"
		}
		fmt.Fprintf(&text, "      --%-22s %s\n", name, usage)
	})
	return text.String()
}

// flagSet returns the flags that change a job. The job's present values are their defaults.
func flagSet(j *Job) *pflag.FlagSet {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.SortFlags = false
	f.SetOutput(io.Discard)
	f.Var((*attempts)(&j.Attempts), "attempts", "how many runs a scheduled time may get")
	f.Var((*duration)(&j.RetryAfter), "retry-after", "delay between the attempts")
	f.Var((*duration)(&j.MaxTime), "max-time", "end a run after this time")
	f.BoolVar(&j.KeepOutput, "keep-output", j.KeepOutput, "record a failed run's last lines, which alerts then quote")
	f.BoolVar(&j.CommandOnly, "command-only", j.CommandOnly, "do not wait for the command's background processes")
	f.Var((*duration)(&j.CatchUp), "catch-up", "how late a run may begin, as after an outage")
	f.Var((*duration)(&j.Grace), "grace", "when a late job counts as overdue")
	f.Var((*duration)(&j.Lease), "lease", "a run survives an outage of nearly this length")
	f.BoolVar(&j.Overlap, "overlap", false, "do not wait for the previous run; no lock, no record")
	f.BoolVar(&j.Everywhere, "everywhere", false, "run on every machine; no lock, no record, no alarm")
	return f
}

// flagNames has the names of all flags, without hyphens before them.
var flagNames = func() (names []string) {
	flagSet(new(Job)).VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	return names
}()

func isFlagName(word string) bool { return slices.Contains(flagNames, strings.ToLower(word)) }

// resemblesFlag also accepts a single hyphen, and the dashes that word processors make of hyphens.
func resemblesFlag(word string) bool {
	word, _, _ = strings.Cut(word, "=")
	name := strings.TrimLeft(word, "-–—")
	return name != word && isFlagName(name)
}

var errComment = errors.New("a conch comment takes one name without quotes, and flags with two hyphens, as in: # conch: report --max-time 2h")

// parseComment reads the name and the flags after the colon of a conch comment.
func parseComment(l line, defaults Job) (*comment, error) {
	c := &comment{line: l.number, text: l.text, flags: defaults}
	_, arguments, _ := strings.Cut(l.text, ":")
	f := flagSet(&c.flags)
	if err := parseFlags(f, strings.Fields(arguments)); err != nil {
		return nil, err
	}
	switch c.name = f.Arg(0); {
	case f.NArg()+f.NFlag() == 0, f.NArg() > 1, f.NArg() == 1 && !isGivenName(c.name):
		return nil, errComment
	case c.name == "true", c.name == "false":
		return nil, fmt.Errorf("%s would become the job's name: write a flag's value as in --keep-output=false", c.name)
	case !c.flags.HasRecord() && f.NFlag() > 1:
		return nil, errors.New("--everywhere and --overlap run a line without a lock or a record: give one of them, and no other flag")
	case !c.flags.HasRecord(): // The file's defaults do not apply either.
		bare := defaultJob()
		bare.Everywhere, bare.Overlap = c.flags.Everywhere, c.flags.Overlap
		c.flags = bare
	case f.Changed("retry-after") && c.flags.Attempts == 1:
		return nil, errors.New("--retry-after needs more than one attempt, as in: --attempts 3")
	}
	return c, c.flags.checkRanges()
}

// isGivenName reports whether a word is surely meant as a name, and not as a flag or as prose.
func isGivenName(word string) bool {
	ascii := strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Letter, unicode.Mark, unicode.Digit) {
			return 'a'
		}
		return r
	}, word)
	return isName(strings.TrimPrefix(ascii, "/"), "./:@+-") && !strings.HasSuffix(word, "/") && !isFlagName(word)
}

// parseFlags replaces the errors of pflag by ones that name a fix.
func parseFlags(f *pflag.FlagSet, arguments []string) error {
	var refused error
	err := f.ParseAll(arguments, func(flag *pflag.Flag, value string) error {
		if flag.Changed {
			refused = fmt.Errorf("--%s is given twice: remove one", flag.Name)
		} else if err := f.Set(flag.Name, value); err != nil && flag.Value.Type() == "bool" {
			refused = fmt.Errorf("--%s=%.30q: write true or false, or only the flag", flag.Name, value)
		} else if err != nil {
			refused = fmt.Errorf("--%s %.30q: %w", flag.Name, value, errors.Unwrap(err))
		}
		return refused
	})
	if err == nil || refused != nil {
		return refused
	}
	if e, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		return fmt.Errorf("--%s needs a value, as in: # conch: --attempts 3 --max-time 2h", e.GetFlag().Name)
	}
	if e, ok := errors.AsType[*pflag.NotExistError](err); ok && e.GetSpecifiedShortnames() == "" {
		fix := "use --" + strings.Join(flagNames, ", --")
		if meant := words.Nearest(e.GetSpecifiedName(), flagNames); meant != "" {
			fix = "did you mean --" + meant + "?"
		}
		return fmt.Errorf("a conch comment has no flag %.40q: %s", "--"+e.GetSpecifiedName(), fix)
	}
	return errComment
}

// checkRanges includes the limits of conch lock, which would otherwise show only when the job is due.
func (j *Job) checkRanges() error {
	switch {
	case j.RetryAfter <= 0 || j.RetryAfter > period.Longest:
		return errors.New("--retry-after is out of range: use more than 0 and up to 366 days, such as 2m")
	case j.MaxTime < 0:
		return errors.New("--max-time cannot be negative: use 0 for no limit")
	case j.CatchUp < time.Minute || j.CatchUp > period.Longest:
		return errors.New("--catch-up is out of range: use 1m to 366 days, such as 12h")
	case j.Grace < 0 || j.Grace > period.Longest:
		return errors.New("--grace is out of range: use 0 to 366 days, such as 30m")
	case j.Lease < time.Minute || reservation.CheckLength(j.Lease) != nil:
		return errors.New("--lease is out of range: use 1m to 30 days, such as 10m")
	}
	return nil
}

// duration is a flag that accepts the same forms as the flags of the command line.
type duration time.Duration

func (d *duration) Type() string { return "duration" }

func (d *duration) String() string {
	if *d == 0 {
		return "0" // The help omits this default.
	}
	return age.Exact(time.Duration(*d))
}

func (d *duration) Set(text string) error {
	value, err := period.ParseDuration(text)
	*d = duration(value)
	return err
}

// attempts is a flag whose number stays decimal after a leading zero.
type attempts int

func (a *attempts) Type() string { return "int" }

func (a *attempts) String() string { return strconv.Itoa(int(*a)) }

func (a *attempts) Set(text string) error {
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > memo.MaxAttempts {
		return fmt.Errorf("use a number from 1 to %d", memo.MaxAttempts)
	}
	*a = attempts(n)
	return nil
}
