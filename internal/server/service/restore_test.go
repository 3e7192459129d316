package service_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/sys/env"
)

// emptyBackup returns a backup that has only a token.
func emptyBackup(token algo.Token, at time.Time) io.Reader {
	head := fmt.Sprintf(`{"conch_backup":1,"at":%q,"locks":0,"token":%d}`+"\n", at.UTC().Format(time.RFC3339), token)
	return strings.NewReader(fmt.Sprintf(`%s{"sha256":"%x"}`+"\n", head, sha256.Sum256([]byte(head))))
}

func (p *pinned) nextToken() algo.Token {
	hold := sure(p.peers["a"].Mutex("x").Lock(p.t.Context()))(p.t)
	defer hold.Unlock()
	return algo.Token(hold.Token())
}

func TestRestoreAheadNeedsMoreThanTake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, ctx := newPinned(t).start("a"), t.Context()
		for i, c := range []struct {
			rights []string
			want   error
		}{{[]string{"take"}, client.ErrDenied}, {[]string{"take", "voters"}, nil}, {nil, nil}} {
			secret := p.inviteUnlimited("billing")
			if c.rights != nil {
				secret = sure(p.peers["a"].InviteClientWith(ctx, conch.ClientInvite{Name: "billing", Rights: c.rights}, tester()))(t)
			}
			remote, token := p.client(client.Config{Credential: secret}), algo.Token(i+3)*1e15
			sure(remote.Restore(ctx, emptyBackup(1, time.Now()), tester()))(t)
			_, err := remote.RestoreAheadOfClock(ctx, emptyBackup(token, time.Now()), tester())
			if raised := p.nextToken() > token; !errors.Is(err, c.want) || raised != (c.want == nil) {
				t.Errorf("with the rights %q: %v; tokens raised: %v", c.rights, err, raised)
			}
		}
	})
}

func TestRestoreLeavesRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, ctx := newPinned(t).start("a"), t.Context()
		a, calls := p.peers["a"], p.paths(p.inviteUnlimited("billing"))["frames"]
		// A restore skips tokens for the age of the backup.
		for token, at := range map[algo.Token]time.Time{algo.Token(algo.MaxTime): time.Now(), algo.MaxRestored: time.Now(), 1: time.Now().AddDate(-400, 0, 0)} {
			if _, err := a.RestoreAheadOfClock(ctx, emptyBackup(token, at), tester()); !errors.Is(err, conch.ErrBadBackup) || !strings.Contains(err.Error(), "run out of tokens") {
				t.Errorf("token %d of %s: %v", token, at, err)
			}
		}
		const request = `"author": {"by": "test"}, "aheadOfClock": true, "token": "%d"`
		if code, answer := calls.call("Records/Restore", fmt.Sprintf(request, algo.MaxRestored+1)); code != connect.CodeInvalidArgument {
			t.Errorf("a direct call gets %v, %s", code, answer)
		}
		if env.Open(a).Node.Memos.Raise(ctx, algo.MaxRestored+1, true) == nil || p.nextToken() > algo.MaxRestored {
			t.Fatal("the tokens were raised over the limit")
		}
		_, answer := calls.call("Records/Restore", fmt.Sprintf(request, algo.MaxRestored))
		if token := p.start("b", "c").nextToken(); token <= algo.MaxRestored || token > algo.MaxRecovered {
			t.Errorf("the token %d follows a restore at the limit: %s", token, answer)
		}
	})
}

// dialSlowly connects over an uplink of 64 kbit/s. As with a socket's buffer, writes return at once.
func (p *pinned) dialSlowly(ctx context.Context, network, addr string) (net.Conn, error) {
	far, err := p.dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}

	near, middle := net.Pipe()
	packets := make(chan []byte, 1000)
	go func() {
		defer close(packets)
		for {
			packet := make([]byte, 1000)
			n, err := middle.Read(packet)
			if err != nil {
				return
			}
			packets <- packet[:n]
		}
	}()
	go func() {
		defer far.Close()
		for packet := range packets {
			select {
			case <-time.After(time.Duration(8*len(packet)) * time.Second / 64_000):
				_, _ = far.Write(packet)
			case <-p.t.Context().Done():
			}
		}
	}()
	go func() {
		defer middle.Close()
		_, _ = io.Copy(middle, far)
	}()
	return near, nil
}

func TestRestoreOverSlowUplink(t *testing.T) {
	const notes = 30
	synctest.Test(t, func(t *testing.T) {
		old, ctx := newPinned(t).start("a").peers["a"], t.Context()
		for i := range notes {
			note := make([]byte, conch.MaxNote)
			rand.Read(note) // Compression must not help.
			if err := old.SetNote(ctx, fmt.Sprint("note/", i), 0, note, tester()); err != nil {
				t.Fatal(err)
			}
		}
		var backup bytes.Buffer
		sure(old.Backup(ctx, &backup, tester()))(t)

		p := newPinned(t).start("a")
		network := p.network()
		network.Dial = p.dialSlowly
		remote := p.clientOn(client.Config{Credential: p.inviteUnlimited("admin")}, network)

		if restored, err := remote.Restore(ctx, &backup, tester()); err != nil || restored.Changed != notes {
			t.Errorf("%d of %d locks were restored: %v", restored.Changed, notes, err)
		}
	})
}
