package settings

import (
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/algo"
)

// Section says how a peer wants the critical section by itself.
type Section struct {
	Every   time.Duration
	Entries int // 0: no end
	File    string
	Lock    string
	Work    time.Duration
	Seed    uint64
	Linger  int // stay inside after this many enter lines in file; 0: never
}

// add adds the flags. Some are for conch demo and tests alone, and not in the help.
func (o *Section) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.DurationVar(&o.Every, "enter-every", 0, "enter the critical section automatically, about this often")
	f.IntVar(&o.Entries, "entries", 0, "with --enter-every: stop after this many entries (default: never)")
	f.StringVar(&o.File, "critical-section", "", "with --enter-every: append enter and exit lines to this file")
	f.StringVar(&o.Lock, "lock", "demo", "with --enter-every: name of the lock")
	f.DurationVar(&o.Work, "work", 5*time.Millisecond, "with --enter-every: about how long to stay inside")
	f.IntVar(&o.Linger, "linger-at", 0, "with --critical-section: after the enter line with this number, stay inside until the hold ends; used by demo --crash")
	f.Uint64Var(&o.Seed, "seed", 0, "with --enter-every: random seed for the times of the requests (default: random)")
	for _, name := range []string{"lock", "work", "linger-at", "seed"} {
		_ = f.MarkHidden(name)
	}
}

// check finds what is wrong with them.
func (o *Section) check(flags *pflag.FlagSet) (wrong Problems) {
	if o.Every < 0 {
		wrong.Add("enter-every", " %s: it cannot be negative", o.Every)
	}
	if o.Entries < 0 {
		wrong.Add("entries", " %d: it cannot be negative", o.Entries)
	}
	if o.Work < 0 {
		wrong.Add("work", " %s: it cannot be negative", o.Work)
	}
	for _, name := range []string{"entries", "critical-section", "lock", "work", "seed", "linger-at"} {
		if o.Every == 0 && flags.Changed(name) {
			wrong.Add(name, " goes with --enter-every")
		}
	}
	if o.Linger != 0 && o.File == "" {
		wrong.Add("linger-at", " goes with --critical-section")
	}
	if _, err := algo.LockName(o.Lock); err != nil && o.Every > 0 {
		wrong.Add("lock", ": %w", err)
	}
	return wrong
}
