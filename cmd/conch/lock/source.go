package lock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/lock/background"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/hold/nesting"
	"github.com/conchlock/conch/view"
)

// source is where a command gets its locks: a runningPeer or an ownPeer.
type source interface {
	// open returns the locks. The caller closes them.
	open(context.Context, timeLimit) (conch.Locks, error)
	// client returns the settings with which other clients reach the same peer.
	client() *settings.Client

	// inTheWay says, as the end of a sentence, who has the lock, if the peer knows. Busy is false unless a
	// holder is known to be the only obstacle.
	inTheWay(ctx context.Context, lock string, want algo.Share) (way string, busy bool)
	// insideReservation reports whether a step or a long lease around this process has the lock.
	insideReservation(ctx context.Context, lock string, want algo.Share) bool
	// suggestWholeName adds a hint to the error of a rerun that has found no job; see exit.SuggestWholeName.
	suggestWholeName(lock string, noJob error) error
}

// gaveUp is an error of source.open that counts as a lock that was not acquired.
type gaveUp struct{ error }

// sourceFlags say which peer a command asks.
type sourceFlags struct {
	peer   settings.Flags // With --name, the command has its own peer.
	client settings.Client
}

func (f *sourceFlags) add(cmd *cobra.Command) {
	f.peer.AddCluster(cmd)
	cmd.Flag("ttl").Usage = fmt.Sprintf("session timeout, in case this process is killed or frozen (default: %s, or twice the cluster's TTL if that is longer)", lockTTL)
	f.client.Add(cmd)
}

func (f *sourceFlags) hasOwnPeer() bool { return f.peer.Name != "" }

// hasBadTTL reports whether --ttl is out of range for a session. An own peer checks the flag itself.
func (f *sourceFlags) hasBadTTL() bool {
	outOfRange := f.peer.TTL < time.Second || f.peer.TTL > time.Hour
	return !f.hasOwnPeer() && f.peer.TTL != 0 && outOfRange
}

// warnUnused warns of the flags that mean nothing for the chosen source.
func (f *sourceFlags) warnUnused(cmd *cobra.Command) {
	if f.hasOwnPeer() {
		f.client.Ignore(cmd, "with --name: the command takes part in the cluster itself")
		return
	}
	f.client.WarnTLS(cmd)
}

// choose returns the source that the flags name. The patience applies only to a running peer.
func (f *sourceFlags) choose(t teller, holder string, p patience) source {
	if !f.hasOwnPeer() {
		return f.runningPeer(t, holder, p)
	}

	ttl := min(max(cmp.Or(f.peer.TTL, conch.DefaultTTL), time.Second), time.Hour)
	return &ownPeer{background: runningPeer{dialer: dialer{teller: t, settings: &f.client, label: holder, ttl: ttl, eager: true}}}
}

// runningPeer returns the source of a command without --name.
func (f *sourceFlags) runningPeer(t teller, holder string, p patience) *runningPeer {
	eager := f.peer.TTL == 0 // It would override a short --ttl.
	d := dialer{teller: t, settings: &f.client, label: holder, ttl: f.peer.TTL, eager: eager, patience: p}
	return &runningPeer{dialer: d, expected: &f.peer}
}

// runningPeer is a peer in another process, of which the command is a client.
type runningPeer struct {
	dialer
	expected *settings.Flags // what the user has said about its cluster
}

func (p *runningPeer) open(ctx context.Context, limit timeLimit) (conch.Locks, error) {
	c, err := p.dial(ctx, limit.began)
	if err != nil {
		return nil, err
	}

	status := func(addr string) (conch.Status, error) { return p.settings.Status(ctx, addr) }
	if err := background.Agree(p.cmd, p.expected, c.Addr(), status); err != nil {
		if p.cmd.Context().Err() != nil {
			err = exit.Interrupted(p.cmd.Context(), errors.New("interrupted"))
		}
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (p *runningPeer) client() *settings.Client { return p.settings }

func (p *runningPeer) inTheWay(ctx context.Context, lock string, want algo.Share) (way string, busy bool) {
	v, err := p.look(ctx, lock)
	if err != nil {
		return "", false
	}

	l := v.Lock(lock)
	if keptOut(&l, want) {
		return "; " + nesting.ErrItself.Error(), isBusy(l)
	}
	return "; " + l.Explain(v.At), isBusy(l)
}

func (p *runningPeer) insideReservation(ctx context.Context, lock string, want algo.Share) bool {
	if len(nesting.Read(nesting.HoldsEnv, lock)) == 0 {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, exit.AnswerTime)
	defer cancel()
	v, err := p.look(ctx, lock)
	if err != nil {
		return false
	}

	l := v.Lock(lock)
	return l.Holder != nil && l.Holder.Reservation != nil && keptOut(&l, want)
}

// look asks for the view of a lock with a client of its own, because the command's session may have failed.
func (p *runningPeer) look(ctx context.Context, lock string) (view.View, error) {
	c, err := p.settings.Dial()
	if err != nil {
		return view.View{}, err
	}
	defer c.Close()
	return c.Look(ctx, lock)
}

func (p *runningPeer) suggestWholeName(lock string, noJob error) error {
	c, err := p.settings.Dial()
	if err != nil {
		return noJob
	}
	defer c.Close()
	return exit.SuggestWholeName(p.cmd, c, lock, noJob)
}
