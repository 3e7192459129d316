// Package ask has the commands that ask a running peer about the cluster, or change the cluster.
package ask

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// oneLock returns the Args of a command that takes the name of a lock, and puts that in name.
func oneLock(name *string) cobra.PositionalArgs {
	return cobra.MatchAll(exit.Args("a lock"), func(_ *cobra.Command, args []string) (err error) {
		*name, err = algo.LockName(args[0])
		return err
	})
}

// again prints what watch tells until the command is interrupted. Once a peer has answered, it
// waits for one to come back.
func again[T any](cmd *cobra.Command, c *client.Client, watch func(ctx context.Context, tell func(T) error) error, show func(seen T) error) error {
	ctx := cmd.Context()
	for first, retry := true, exit.NewRetry(); ; first = false {
		var failed error
		heard := false
		err := watch(ctx, func(seen T) error {
			heard, failed = true, show(seen)
			return failed
		})
		switch gone := errors.Is(err, client.ErrNoPeer) || errors.Is(err, exit.ErrStopped); {
		case ctx.Err() != nil:
			return nil
		case !gone && failed != nil:
			return failed
		case errors.Is(err, fault.ErrNoConnection) && (heard || !first):
			if heard {
				exit.Warn(cmd, "%v; this may be out of date until the peer has room", err)
			}
		case !gone || first && !heard:
			return exit.NoAnswer(c, err)
		case heard:
			exit.Warn(cmd, "no peer answers at %s, so this may be out of date; waiting for one", c.Addr())
		}
		retry.Wait(ctx)
	}
}

// refused says that a peer has answered a call, with an error.
func refused(err error) bool {
	return err != nil && !errors.Is(err, client.ErrNoPeer) && !errors.Is(err, client.ErrOtherCluster) &&
		!errors.Is(err, exit.ErrStopped) && !errors.Is(err, context.Canceled)
}
