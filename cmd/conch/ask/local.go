// Package ask has the commands that ask a running peer: for a lock, while a command runs, and
// how the cluster is.
package ask

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/peer"
	"github.com/conchlock/conch/internal/backoff"
	"github.com/conchlock/conch/internal/local"
)

// localFlags are the flags of commands that ask a running peer.
type localFlags struct {
	addr       string
	credential credentialFlag
	all        *pflag.FlagSet // of the command, with those of peer.AddTLS
}

func (f *localFlags) add(cmd *cobra.Command) {
	f.all = cmd.Flags()
	if f.all.Lookup("tls-cert") == nil { // else the command can be a peer itself
		peer.AddTLS(f.all, new(conch.TLS))
	}
	f.credential.add(f.all)
	cmd.Flags().StringVar(&f.addr, "addr", "", "the peer to use: unix:PATH, HOST:PORT, or a list with commas (default: $CONCH_ADDR, or this machine's peer)")
}

// dial returns a client of the peer that the flags, the environment or the default say. It
// asks nothing yet.
func (f *localFlags) dial() (*client.Client, error) { return f.dialAt("--addr", f.addr) }

// quietGap is how long a command that watches may be without a peer before it says so.
const quietGap = time.Second

// dialAt returns a client of the peer at the address that a flag gives.
func (f *localFlags) dialAt(flag, addr string) (*client.Client, error) {
	cfg, err := f.config(addr)
	if err != nil {
		return nil, err
	}
	cfg.TTL = quietGap
	c, err := client.New(cfg)
	if err != nil && f.credential.given() {
		return nil, exit.Usage("%w", errors.Unwrap(err))
	} else if err != nil {
		return nil, exit.Usage("%s: %w", flag, errors.Unwrap(err))
	}
	return c, nil
}

// config returns where a client finds the peer, and how it proves who it is there.
func (f *localFlags) config(addr string) (cfg client.Config, err error) {
	if err := peer.CompleteTLS(f.all); err != nil {
		return cfg, err
	}
	cfg.Addr, cfg.TLS = addr, peer.TLSOf(f.all)
	if f.credential.given() { // It has addresses of its own.
		cfg.Credential, err = f.credential.read()
		return cfg, err
	}
	if cfg.Addr, err = local.Addr(addr); err != nil {
		return cfg, exit.Usage("%w", err)
	}
	return cfg, nil
}

// warnTLS warns about TLS flags if the peer and all others are at Unix sockets. It must be
// called before dial, which adds the defaults from the environment to the flags.
func (f *localFlags) warnTLS(cmd *cobra.Command, others ...string) {
	for _, addr := range append([]string{f.addr}, others...) {
		if addr == "" && f.credential.given() {
			return
		}
		addr, err := local.Addr(addr)
		if err != nil {
			return
		}
		if list, err := local.Split(addr); err != nil || slices.ContainsFunc(list, local.IsTCP) {
			return
		}
	}
	exit.Ignored(cmd, "at a Unix socket, where the peer identifies a client by its user", append(peer.TLSFlags(), "credential-file")...)
}

// status asks the peer at an address for its status.
func (f *localFlags) status(ctx context.Context, addr string) (conch.Status, error) {
	c, err := f.dialAt("--addr", addr)
	if err != nil {
		return conch.Status{}, err
	}
	defer c.Close()
	s, err := within(ctx, c.Status)
	if err != nil {
		return s, noAnswer(c, err)
	}
	return s, nil
}

// asking returns the RunE of a command that has a client of the peer while it runs.
func (f *localFlags) asking(run func(*cobra.Command, *client.Client) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, _ []string) error {
		f.warnTLS(cmd)
		c, err := f.dial()
		if err != nil {
			return err
		}
		defer c.Close()
		err = run(cmd, c)
		if cmd.Context().Err() != nil && errors.Is(err, context.Canceled) {
			return exit.Interrupted(cmd.Context(), errors.New("interrupted"))
		}
		return err
	}
}

// oneLock returns the Args of a command that takes the name of a lock, and puts that in name.
func oneLock(name *string) cobra.PositionalArgs {
	return cobra.MatchAll(exit.Args("a lock"), func(_ *cobra.Command, args []string) (err error) {
		*name, err = algo.LockName(args[0])
		return err
	})
}

// answerTime is how long a peer on this machine may take to answer.
const answerTime = 5 * time.Second

// errStopped says that it has taken longer.
var errStopped = fmt.Errorf("no answer within %s: is it stopped?", answerTime)

// within makes a call that has to be answered soon.
func within[T any](ctx context.Context, call func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, answerTime, errStopped)
	defer cancel()
	return call(ctx)
}

// again prints what watch tells until the command is interrupted. Once a peer has answered, it
// waits for one to come back.
func again[T any](cmd *cobra.Command, c *client.Client, watch func(ctx context.Context, tell func(T) error) error, show func(seen T) error) error {
	ctx := cmd.Context()
	for first, retry := true, newRetry(); ; first = false {
		var failed error
		heard := false
		err := watch(ctx, func(seen T) error {
			heard, failed = true, show(seen)
			return failed
		})
		switch gone := errors.Is(err, client.ErrNoPeer) || errors.Is(err, errStopped); {
		case ctx.Err() != nil:
			return nil
		case !gone && failed != nil:
			return failed
		case !gone || first && !heard:
			return noAnswer(c, err)
		case heard:
			exit.Warn(cmd, "no peer answers at %s, so this may be out of date; waiting for one", c.Addr())
		}
		retry.Wait(ctx)
	}
}

// newRetry returns the pauses of a command that waits for a peer.
func newRetry() backoff.Backoff {
	return backoff.Backoff{Min: 50 * time.Millisecond, Max: 500 * time.Millisecond}
}

// refused says that a peer has answered a call, with an error.
func refused(err error) bool {
	return err != nil && !errors.Is(err, client.ErrNoPeer) && !errors.Is(err, client.ErrOtherCluster) &&
		!errors.Is(err, errStopped) && !errors.Is(err, context.Canceled)
}

// noAnswer is a failed call as the end of a command.
func noAnswer(c *client.Client, err error) error {
	err = unprefixed(err)
	if errors.Is(err, errStopped) {
		err = fmt.Errorf("the peer at %s: %w", c.Addr(), err)
	}
	if errors.Is(err, client.ErrDenied) {
		return exit.With(exit.Denied, err)
	}
	if errors.Is(err, client.ErrOtherCluster) {
		return exit.With(exit.Misused, err)
	}
	return exit.With(exit.NoPeer, err)
}
