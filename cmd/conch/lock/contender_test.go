package lock

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/cmd/conch/settings"
)

// givenLocks is a source whose locks the test has opened. It cannot say who holds a lock.
type givenLocks struct{ from conch.Locks }

func (g givenLocks) open(context.Context, timeLimit) (conch.Locks, error) { return g.from, nil }

func (givenLocks) client() *settings.Client { return new(settings.Client) }

func (givenLocks) inTheWay(context.Context, string, algo.Share) (string, bool) { return "", false }

func (givenLocks) insideReservation(context.Context, string, algo.Share) bool { return false }

func (givenLocks) suggestWholeName(_ string, noJob error) error { return noJob }

// parsed is a command line of conch lock after its check.
type parsed struct {
	flags   *lockFlags
	request request
	teller  teller
}

// parse checks the flags of conch lock, which include those of conch hold and acquire. All output goes to said.
func parse(ctx context.Context, said io.Writer, lock string, args []string) (parsed, error) {
	f, cmd := new(lockFlags), new(cobra.Command)
	f.add(cmd)
	cmd.SetOut(said)
	cmd.SetErr(said)
	cmd.SetContext(ctx)

	r, err := f.check(cmd, lock, cmd.ParseFlags(args))
	return parsed{f, r, newTeller(cmd)}, err
}

// contend returns an open contender that gets its locks from from.
func (p parsed) contend(from conch.Locks) *contender {
	c := &contender{request: p.request, source: givenLocks{from}, teller: p.teller}
	_ = c.open(p.teller.cmd.Context()) // This source cannot fail.
	return c
}
