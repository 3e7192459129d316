package client_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

// garbled is a connection that damages a word in everything that is sent.
type garbled struct {
	net.Conn
	word string
}

func (g garbled) Write(b []byte) (int, error) {
	return g.Conn.Write(bytes.ReplaceAll(b, []byte(g.word), bytes.ToUpper([]byte(g.word))))
}

// garble makes a peer refuse the calls that contain a word, on the connections for which when
// returns true. It must be called before the client is made.
func (n *network) garble(word string, when func(path string) bool) {
	dial := n.on.Dial
	n.on.Dial = func(ctx context.Context, network, path string) (net.Conn, error) {
		conn, err := dial(ctx, network, path)
		if err == nil && when(path) {
			conn = garbled{conn, word}
		}
		return conn, err
	}
}

// A peer that refuses a ticket does not keep the hold from a peer that takes a while to reach.
func TestMovesPastRefusal(t *testing.T) {
	inNetwork(t, "b refuses", func(t *testing.T, n *network) {
		n.garble("conch-ticket-", func(path string) bool {
			if path == "conchtest/c" {
				<-time.After(200 * time.Millisecond)
			}
			return path == "conchtest/b"
		})
		hold := must(n.client("a,b,c", client.Config{Eager: true}).Mutex("x").Lock(t.Context()))
		n.Crash("a")
		if least := lasts(t, hold); least < ttl/2 {
			t.Errorf("only %s of the lease was left", least)
		}
	})
}

// Peers that refuse a ticket do not use up the time in which the hold's own peer may come back.
func TestRestartBehindRefusals(t *testing.T) {
	inNetwork(t, "b and c refuse", func(t *testing.T, n *network) {
		n.garble("conch-ticket-", func(path string) bool { return path != "conchtest/a" })
		hold := must(n.client("a,b,c", client.Config{Eager: true}).Mutex("x").Lock(t.Context()))
		<-time.After(700 * time.Millisecond)
		n.Stop("a")
		time.AfterFunc(ttl/2, func() { n.Restart("a") })
		if least := lasts(t, hold); least < ttl/5 {
			t.Errorf("only %s of the lease was left", least)
		}
	})
}

// The repetition of a Downgrade may reach a proxy that does not know the call.
// Its refusal says nothing about the first attempt.
func TestDowngradeRefusedElsewhere(t *testing.T) {
	inNetwork(t, "unknown call", func(t *testing.T, n *network) {
		broken := time.Now().Add(200 * time.Millisecond)
		n.garble("Downgrade", func(string) bool { return !time.Now().Before(broken) })
		hold := must(n.client("a", client.Config{TTL: ttl / 2}).RWMutex("x").Lock(t.Context()))
		reader := waiter(t, n.Peer("c").RWMutex("x").RLocker())
		n.mute(time.Until(broken) + time.Millisecond)
		time.AfterFunc(time.Until(broken), n.hangUp)
		err := hold.Downgrade()
		if within(t, ttl, reader); err != nil && hold.Context().Err() == nil {
			t.Errorf("the writer goes on beside a reader: %v", err)
		}
	})
}

// watched is a connection that reports everything that is sent.
type watched struct {
	net.Conn
	sent func([]byte)
}

func (w *watched) Write(b []byte) (int, error) {
	w.sent(b)
	return w.Conn.Write(b)
}

// muteAtDowngrade mutes the network for a tenth of a TTL when a client calls Downgrade.
func (n *network) muteAtDowngrade() {
	dial := n.on.Dial
	n.on.Dial = func(ctx context.Context, network, path string) (net.Conn, error) {
		conn, err := dial(ctx, network, path)
		return &watched{conn, func(b []byte) {
			if bytes.Contains(b, []byte("Downgrade")) {
				n.mute(ttl / 10)
			}
		}}, err
	}
}

// An Unlock that interrupts a Downgrade still frees the lock through another peer.
func TestUnlockDuringDowngrade(t *testing.T) {
	inNetwork(t, "crash", func(t *testing.T, n *network) {
		n.muteAtDowngrade()
		hold := must(n.client("a,b", client.Config{Eager: true}).RWMutex("x").Lock(t.Context()))
		rival, downgraded := n.rival(), make(chan error, 1)
		go func() { downgraded <- hold.Downgrade() }()
		<-time.After(ttl / 20)
		n.Crash("a")
		began := time.Now()
		check(hold.Unlock())
		within(t, ttl/2-time.Since(began), rival)
		if <-downgraded == nil {
			t.Error("the Downgrade was not interrupted")
		}
	})
}

// Unlock learns of a forced end from the voters if the peer that has ended the hold is gone.
func TestUnlockAfterUnheardEnd(t *testing.T) {
	inNetwork(t, "crash", func(t *testing.T, n *network) {
		hold := must(n.client("a,b", client.Config{Eager: true}).Mutex("x").Lock(t.Context()))
		must(n.Peer("c").EndHold(t.Context(), "x", hold.Token(), conch.Request{By: "root", Reason: "it hangs"}))
		<-time.After(time.Millisecond)
		n.queue(100 * time.Millisecond) // The hold does not reach b before Unlock.
		n.Crash("a")
		if <-time.After(10 * time.Millisecond); hold.Context().Err() != nil {
			t.Fatal("the program has already heard of the end")
		}
		if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) {
			t.Errorf("Unlock: %v", err)
		}
	})
}

// A hold that moves during its downgrade keeps the note that it has read before.
func TestMoveDuringDowngradeKeepsNote(t *testing.T) {
	inNetwork(t, "crash", func(t *testing.T, n *network) {
		n.muteAtDowngrade()
		hold := must(n.client("a,b", client.Config{Eager: true}).RWMutex("x").Lock(t.Context()))
		check(hold.SetNote(t.Context(), []byte("row 17")))
		time.AfterFunc(ttl/20, func() { n.Crash("a") })
		check(hold.Downgrade())
		if note, err := hold.Note(t.Context()); string(note) != "row 17" {
			t.Errorf("the note is %q, %v", note, err)
		}
	})
}
