package settings

import (
	"io"
	"log/slog"
	"maps"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/access/invite"
)

// A record for each lock costs writes, so only a peer for study has them without being asked.
func TestDefaultLogLevel(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	listed := Request{Given: Given{"peer": {"a=127.0.0.1:7401"}}}
	gossiping := Request{Given: Given{"serf-addr": {"127.0.0.1:7951"}, "listen": {"127.0.0.1:7401"}, "voters": {"a"}}}
	forJobs := Request{Given: listed.Given, ForJobs: true}
	member := Request{Enrolls: true, Invitation: invite.New([]string{"127.0.0.1:1"}, [32]byte{1}, true, time.Now()).Encode()}

	for _, c := range []struct {
		name       string
		kind       Request
		flags      Given
		info, calm bool
	}{
		{name: "list", kind: listed},
		{name: "list, asked", kind: listed, flags: Given{"log-level": {"info"}}, info: true},
		{name: "list, trace-dir", kind: listed, flags: Given{"trace-dir": {dir}}, info: true},
		{name: "list, trace", kind: listed, flags: Given{"trace": {"true"}}, info: true},
		{name: "list, trace-dir and warn", kind: listed, flags: Given{"trace-dir": {dir}, "log-level": {"warn"}}},
		{name: "Serf", kind: gossiping},
		{name: "Serf, trace-dir", kind: gossiping, flags: Given{"trace-dir": {dir}}, info: true},
		{name: "conch lock, trace-dir", kind: forJobs, flags: Given{"trace-dir": {dir}}},
		{name: "member", kind: member, calm: true},
		{name: "member, trace-dir", kind: member, flags: Given{"trace-dir": {dir}}, calm: true},
		{name: "member, asked", kind: member, flags: Given{"log-level": {"info"}}, info: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := c.kind
			r.Log, r.Given = io.Discard, Given{"name": {"a"}, "dir": {dir}}
			maps.Copy(r.Given, c.kind.Given)
			maps.Copy(r.Given, c.flags)
			p, err := Load(r)
			if err != nil {
				t.Fatal(err)
			}

			info, warns := p.Peer.Logger.Enabled(t.Context(), slog.LevelInfo), p.Peer.Logger.Enabled(t.Context(), slog.LevelWarn)
			if info != c.info || !warns || p.Calm != c.calm {
				t.Errorf("info %t, warnings %t, calm %t; want %t, true, %t", info, warns, p.Calm, c.info, c.calm)
			}
		})
	}
}
