package join_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
)

// replaceAfter is that of hasty.
const replaceAfter = 20 * time.Second

// hasty starts a cluster with the voters a, b and c, whose members are soon taken for dead.
func (w *world) hasty() {
	w.t.Helper()
	invitation := must(w.Init(w.t.Context(), conch.Config{Name: "a", ClientAddr: ":7420", ReplaceAfter: replaceAfter}))
	w.start("", "a")
	w.start(invitation, "b", "c")
	w.awaitVoters("a", "[a b c]")
}

// addGhosts lists members that never run, and returns their names.
func (w *world) addGhosts(n int) (names []string) {
	var ghosts []algo.Member
	for i := range n {
		names = append(names, fmt.Sprintf("ghost%03d", i))
		ghosts = append(ghosts, algo.Member{Name: algo.PeerName(names[i]), Addr: virtual.Addr(names[i]), Key: algo.Key{1, byte(i), byte(i >> 8)}})
	}
	must(env.Open(w.peers["a"]).Voters.Amend(w.t.Context(), audit.Author{By: "test"}, func(c algo.Configuration) (algo.Configuration, error) {
		c.Members = slices.Concat(c.Members, ghosts)
		return c, nil
	}))
	return names
}

func TestDeadMemberBlocksNothing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.hasty()
		invitation := w.invite("a", conch.Invite{Reusable: true})
		w.start(invitation, "d")
		w.stop("d")

		w.Alias("elsewhere.invalid:7400", "d")
		successor := conch.Config{Name: "d", Dir: t.TempDir(), Advertise: "elsewhere.invalid", Invitation: invitation}
		w.pass(replaceAfter / 4)
		_, err := w.try(successor)
		wantRefusal(t, err, "Name", "is taken", "free in about 15s", "conch remove d at a member")
		w.pass(replaceAfter*3/4 + time.Second)
		must(w.try(successor))
		if d, _ := w.config("a").Member("d"); d.Addr != "elsewhere.invalid:7400" {
			t.Errorf("d is at %s", d.Addr)
		}
		w.stop("d")

		w.Alias("elsewhere.invalid:7400", "e")
		lock(t, must(w.try(conch.Config{Name: "e", Advertise: "elsewhere.invalid", Invitation: invitation})))
	})
}

func TestDeadMembersCostNoHold(t *testing.T) {
	longtest.Skip(t)
	inWorld(t, func(t *testing.T, w *world) {
		w.hasty()
		w.start(w.invite("a", conch.Invite{}), "d")
		var holds []*conch.Hold
		for _, name := range []string{"a", "c", "d"} {
			holds = append(holds, must(w.peers[name].Mutex(name).Lock(t.Context())))
		}
		ghosts := w.addGhosts(500)
		w.pass(replaceAfter)
		must(w.peers["b"].Leave(t.Context(), by()))
		w.awaitVoters("a", "[a c d]")
		before := w.config("a").Version
		if _, err := w.peers["a"].RemoveSeveral(t.Context(), append(ghosts, "nobody"), false, by()); err == nil {
			t.Error("a wrong name was accepted")
		}
		if r := must(w.peers["a"].RemoveSeveral(t.Context(), ghosts, false, by())); r.Version != before+1 || len(w.config("a").Members) != 3 {
			t.Errorf("after %d versions, %d members are left", r.Version-before, len(w.config("a").Members))
		}
		w.pass(2 * conch.DefaultTTL)
		for _, h := range holds {
			if err := context.Cause(h.Context()); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestInvitationsAreBatched(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		a, before := w.peers["a"], w.config("a")
		var calls sync.WaitGroup
		for i := range 20 {
			calls.Go(func() { must(a.Invite(t.Context(), conch.Invite{}, by())) })
			calls.Go(func() { must(a.InviteClient(t.Context(), fmt.Sprint("client", i), by())) })
		}
		calls.Go(func() { must(a.InviteClient(t.Context(), "other", conch.Request{By: "somebody else"})) })
		calls.Go(func() {
			if _, err := a.InviteClient(t.Context(), "Not A Name", by()); err == nil {
				t.Error("a wrong name was accepted")
			}
		})
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			if _, err := a.InviteClient(ctx, "impatient", by()); err == nil {
				t.Error("a call has outlasted its context")
			}
		})
		calls.Wait()
		if c := w.config("a"); c.Version != before.Version+2 || len(c.Clients) != 21 || len(c.Invitations) != len(before.Invitations)+20 {
			t.Errorf("%d versions have brought %d clients and %d invitations", c.Version-before.Version, len(c.Clients), len(c.Invitations))
		}
	})
}
