package setup

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/sys/statedir"
)

// announce says that the machine is a member, whether the command changes anything, and which flags
// have come too late. It precedes the start of the peer, which counts as a change.
func (s *setup) announce(cmd *cobra.Command, format string, args ...any) {
	event := s.memberEvent(s.changed || !s.noStart && !s.running())
	advice := s.notApplied(cmd.Context())
	event.NotApplied = slices.Sorted(maps.Keys(advice))
	s.out.Tell(event, format, args...)
	for _, flag := range event.NotApplied {
		exit.Warn(cmd, "%s was not applied: %s", flag, advice[flag])
	}
}

func (s *setup) memberEvent(changed bool) show.Event {
	event := show.Event{Kind: "member", Peer: s.info.Name, Changed: &changed}
	if !s.info.Local {
		event.Addr = s.info.Addr
	}
	return event
}

// notApplied returns the given flags that differ from the settings of an existing member, each with
// the way to apply it.
func (s *setup) notApplied(ctx context.Context) map[string]string {
	if s.state.State != statedir.Member {
		return nil
	}
	advice, given := make(map[string]string), s.request.Given
	for _, name := range s.unsaved() {
		advice["--"+name] = "stop the peer, and repeat this command"
	}
	edit := "set it in " + s.configFile() + ", and restart the peer"
	if given.Has("advertise") && !matches(cmp.Or(s.settings.Peer.Advertise, given.Value("advertise")), s.info.Addr) {
		advice["--advertise"] = edit
	}
	if given.Has("listen") && !matches(given.Value("listen"), s.info.ListenAddr()) {
		advice["--listen"] = edit
	}
	if given.Value("no-vote") == "true" && s.mayVote(ctx) {
		advice["--no-vote"] = "it counts only when a machine joins, so run " + s.state.Command("leave") + " first"
	}
	return advice
}

// matches reports whether a given address, which may leave the port open, is the recorded one.
func matches(given, recorded string) bool {
	host, port := settings.SplitAddr(given)
	recordedHost, recordedPort := settings.SplitAddr(recorded)
	return host == recordedHost && (port == recordedPort || port == "" || port == "0")
}

// mayVote reports false only if the member is known to be neither a voter nor a spare.
func (s *setup) mayVote(ctx context.Context) bool {
	if !s.running() {
		_, c, _ := join.Examine(s.dir)
		member, _ := c.Member(algo.PeerName(s.info.Name))
		return !member.NoVote
	}
	c, err := client.Dial(ctx, client.Config{Addr: local.UnixPrefix + s.socket()})
	if err != nil {
		return true
	}
	defer c.Close()
	status, err := exit.Within(ctx, c.Status)
	return err != nil || status.Voter || status.Spare
}
