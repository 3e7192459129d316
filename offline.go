package conch

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/conchlock/conch/internal/env"
	"github.com/conchlock/conch/internal/state"
)

// This file deals with voters that were changed while the cluster was stopped.

// noteVoters compares the voters with those that the directory knows.
func (p *Peer) noteVoters(kept env.State, logger *slog.Logger) error {
	dir, ok := kept.(*state.State)
	if !ok || !p.leases {
		return nil
	}
	risk, err := dir.NoteVoters(p.name, p.identity.Voters())
	if _, lost := errors.AsType[*state.LossError](err); lost {
		return wrong("Voters", "%w. Keep at least half of the voters in each change, and let all run before the next one. "+
			"Or start the former voters, run conch backup, and restore that into a cluster with empty directories", err)
	}
	if err != nil {
		return &ConfigError{"Dir", fmt.Errorf("note the voters: %w", err)}
	}
	if risk != nil {
		logger.Warn(risk.Error() + ", if there are any")
	}
	return nil
}
