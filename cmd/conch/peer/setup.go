package peer

import (
	"log/slog"
	"strings"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/lab/history"
)

// reportedFlags say how a peer finds the others, and how it competes with them. A report is
// handed to other people, so it gets no other flags.
var reportedFlags = []string{
	"name", "algorithm", "peers-file", "peer", "voters", "listen", "advertise", "serf-addr", "serf-advertise", "join",
	"network", "ttl", "enter-every", "entries", "work", "seed",
}

// recordSetup writes beside a peer's trace how the peer was started, for conch report. A member of a
// cluster from conch init has no such flags.
func recordSetup(s settings.Peer, peer *conch.Peer, logger *slog.Logger) {
	if s.Peer.TraceDir == "" || s.Member {
		return
	}

	setup := history.Setup{Incarnation: algo.Incarnation(peer.Status().Incarnation)}
	for _, flag := range reportedFlags {
		values := s.Given[flag]
		if flag == "voters" && len(values) > 0 {
			values = []string{strings.Join(values, ",")}
		}
		for _, value := range values {
			setup.Flags = append(setup.Flags, "--"+flag+" "+value)
		}
	}
	for _, path := range s.Given["peers-file"] {
		setup.PeersFile, _ = history.ReadText(path) // If it is a pipe, the report does without its text.
	}

	if err := setup.Write(s.Peer.TraceDir, algo.PeerName(peer.Name())); err != nil {
		logger.Warn("a report of this run will lack the peer's flags", "error", err)
	}
}
