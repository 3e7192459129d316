package join_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/sys/env"
)

func wantRemoved(t *testing.T, p *conch.Peer) {
	t.Helper()
	select {
	case <-p.Done():
	case <-time.After(time.Minute):
	}
	if !errors.Is(p.Err(), conch.ErrRemoved) {
		t.Fatalf("%s has not stopped as a removed peer: %v", p.Name(), p.Err())
	}
}

func TestRemovedPeerSaysSo(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		reusable := w.invite("a", conch.Invite{Reusable: true})
		w.start(reusable, "d", "e", "f")
		w.stop("e", "f")
		for _, name := range []string{"d", "e"} {
			r := must(w.peers["a"].Remove(t.Context(), conch.Removal{Name: name}, by()))
			if !slices.Contains(r.Unaware, "f") || slices.Contains(r.Unaware, "b") || !slices.Equal(r.Reusable, []string{must(invite.Parse(reusable)).ID()}) {
				t.Errorf("got %+v", r)
			}
		}
		w.start(reusable, "e")
		for _, name := range []string{"d", "e"} {
			wantRemoved(t, w.peers[name])
			w.stop(name)
			if _, err := w.try(conch.Config{Name: name, Invitation: reusable}); !errors.Is(err, conch.ErrRemoved) {
				t.Errorf("%s starts again: %v", name, err)
			}
		}
	})
}

func TestNewMemberIsNotRemovedByAStaleOne(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.stop("c")
		w.start(w.invite("a", conch.Invite{}), "d")
		w.stop("a", "b")
		w.start("", "c")
		if w.pass(time.Minute); w.peers["d"].Err() != nil {
			t.Fatal(w.peers["d"].Err())
		}
	})
}

func TestLeave(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.start(w.invite("a", conch.Invite{}), "d")
		w.awaitVoters("d", "[a b c]")
		hold := must(w.peers["a"].Mutex("x").Lock(t.Context()))
		if r := must(w.peers["c"].Leave(t.Context(), by())); len(r.Unaware) > 0 || w.peers["c"].Err() != nil {
			t.Errorf("got %+v, and %v", r, w.peers["c"].Err())
		}
		wantRemoved(t, w.peers["c"])
		w.awaitVoters("a", "[a b d]")
		must(0, hold.Unlock())
	})
}

func TestCompromisedRemoval(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		reusable := w.invite("a", conch.Invite{Reusable: true})
		w.start(reusable, "bad", "down")
		must(w.peers["a"].InviteClient(t.Context(), "billing", by()))
		stolen, old := env.Open(w.peers["bad"]).Member.Secrets()
		if _, err := w.peers["bad"].Remove(t.Context(), conch.Removal{Name: "bad", Compromised: true}, by()); !errors.Is(err, conch.ErrRefusedChange) {
			t.Fatalf("a compromised member makes the new CA: %v", err)
		}
		w.stop("down")
		r := must(w.peers["a"].Remove(t.Context(), conch.Removal{Name: "bad", Compromised: true}, by()))
		c := w.config("a")
		if !r.NewCA || !slices.Equal(r.Unaware, []string{"down"}) || len(r.Reusable)+len(c.Invitations)+len(c.Clients) > 0 || c.CA == certs.Fingerprint(old[0].Public()) {
			t.Fatalf("got %+v, and %+v", r, c.Policy)
		}
		if reply := w.exchange("b", certify(old[0], stolen, certs.Peer, "bad"), `{}`); reply["authority"] != nil || reply["configuration"] != nil {
			t.Error("the removed member is told secrets")
		}
		wantRemoved(t, w.peers["bad"])
		_, err := w.try(conch.Config{Name: "again", Invitation: reusable})
		wantRefusal(t, err, "Invitation", "CA has been replaced")

		w.stop("a") // It has made the key.
		w.start(reusable, "down")
		await(t, "the new CA", func() bool { return env.Open(w.peers["down"]).Member.Info().CA == c.CA })
		for _, other := range []string{"b", "c"} {
			w.SetCut("new", other, true)
		}
		w.awaitVoters("down", "[a b c]")
		w.start(w.invite("down", conch.Invite{}), "new")
	})
}
