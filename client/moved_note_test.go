package client_test

import (
	"bytes"
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/sys/env"
)

// Another process sets the note with the hold's token just before the hold's Downgrade is sent. Then the
// hold's peer dies. The hold must not read the note from before that successful write.
func TestMovedDowngradeSeesNoteByToken(t *testing.T) {
	inNetwork(t, "crash", func(t *testing.T, n *network) {
		var hold *conch.Hold
		write := sync.OnceFunc(func() {
			check(n.Peer("c").SetNote(t.Context(), "x", hold.Token(), []byte("new"), conch.Request{By: "root"}))
			n.mute(ttl / 10)
			time.AfterFunc(ttl/20, func() { n.Crash("a") })
		})
		dial := n.on.Dial
		n.on.Dial = func(ctx context.Context, network, path string) (net.Conn, error) {
			conn, err := dial(ctx, network, path)
			return &lateDowngrade{conn, write}, err
		}
		hold = must(n.client("a,b", client.Config{Eager: true}).RWMutex("x").Lock(t.Context()))
		check(hold.SetNote(t.Context(), []byte("old")))
		<-time.After(ttl / 10) // No keep-alive is sent together with Downgrade.
		check(hold.Downgrade())
		wantNote(t, hold, "new")
	})
}

// lateDowngrade is a connection that holds Downgrade back until a function has returned. Keep-alives pass
// meanwhile, because a write by token waits for them.
type lateDowngrade struct {
	net.Conn
	before func()
}

func (c *lateDowngrade) Write(b []byte) (int, error) {
	if !bytes.Contains(b, []byte("Downgrade")) {
		return c.Conn.Write(b)
	}
	call := bytes.Clone(b)
	go func() {
		c.before()
		_, _ = c.Conn.Write(call)
	}()
	return len(b), nil
}

// Only a and b have the note, so no majority confirms it after the crash of a.
func TestMovedSharerUsesItsCopy(t *testing.T) {
	inNetwork(t, "reader", func(t *testing.T, n *network) {
		env.Open(n.Cluster).SetFull("c", true)
		n.noted("row 17")
		hold := must(n.client("a,b", client.Config{}).RWMutex("x").RLock(t.Context()))
		<-time.After(time.Second)
		n.Crash("a")
		lasts(t, hold)
		wantNote(t, hold, "row 17")
	})
	inNetwork(t, "downgrade", func(t *testing.T, n *network) {
		env.Open(n.Cluster).SetFull("c", true)
		n.muteAtDowngrade()
		hold := must(n.client("a,b", client.Config{Eager: true}).RWMutex("x").Lock(t.Context()))
		check(hold.SetNote(t.Context(), []byte("row 17")))
		time.AfterFunc(ttl/20, func() { n.Crash("a") })
		check(hold.Downgrade())
		wantNote(t, hold, "row 17")
	})
}
