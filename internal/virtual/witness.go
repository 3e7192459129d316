package virtual

import (
	"context"
	"log/slog"
	"sync"

	"github.com/conchlock/conch"
)

// Witness is the machine on which [World.Back] runs.
const Witness = "witness"

// Back lets a single machine found a cluster from a founding file, whose second host must be Addr(Witness).
// It runs that host until stop is called. The host has the founder's name, so the cluster never admits it.
func (w *World) Back(ctx context.Context, file, founder string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	cfg := conch.Config{Name: founder, Advertise: Addr(Witness), Invitation: file, Logger: slog.New(slog.DiscardHandler)}
	w.Wipe(Witness)

	var waiting sync.WaitGroup
	waiting.Go(func() {
		if _, err := w.JoinOn(ctx, Witness, cfg); err == nil {
			panic("virtual: the witness has joined the cluster of " + founder)
		}
	})
	return func() {
		cancel()
		waiting.Wait()
	}
}
