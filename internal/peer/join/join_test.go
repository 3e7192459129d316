package join_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
)

func TestThreeMachines(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		invitation := w.found("a")
		w.start(invitation, "b")
		began := time.Now()
		w.start(invitation, "c")
		for _, name := range []string{"a", "b", "c"} {
			w.awaitVoters(name, "[a b c]")
			lock(t, w.peers[name])
		}
		if took := time.Since(began); took > 30*time.Second {
			t.Errorf("ready after %s", took)
		}
		if c, _ := w.config("a").Member("c"); c.ClientAddr != "c.invalid:7420" {
			t.Errorf("c serves clients at %q", c.ClientAddr)
		}
		w.stop("b", "c")
		w.start(invitation, "b") // It is spent, and safe to pass.
		w.start("", "c")
		w.awaitVoters("b", "[a b c]")
		if log := w.log.String(); invite.Looks(log) || strings.Contains(log, invitation[60:90]) {
			t.Error("the invitation is in the log")
		}
	})
}

func TestJoinsAreBatched(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		invitation := w.invite("a", conch.Invite{Reusable: true})
		var names []string
		for i := range longtest.Pick(20, 50, 50) {
			names = append(names, fmt.Sprint("m", i))
		}
		began, before := time.Now(), w.config("a").Version
		w.start(invitation, names...)
		for _, name := range names {
			w.awaitVoters(name, "[a b c]")
		}
		if took, versions := time.Since(began), w.config("a").Version-before; took > 15*time.Second || versions > 2 {
			t.Errorf("%d joins took %s and %d versions", len(names), took, versions)
		}
	})
}

func TestRefusalsChangeNothing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		expired := w.invite("a", conch.Invite{})
		w.stop("a", "b", "c")
		w.pass(invite.Lifetime)
		w.start("", "a", "b", "c")
		w.awaitVoters("a", "[a b c]")
		used, revoked, good := w.invite("a", conch.Invite{}), w.invite("a", conch.Invite{Reusable: true}), w.invite("a", conch.Invite{})
		w.start(used, "d")
		must(0, w.peers["b"].Revoke(t.Context(), must(invite.Parse(revoked)).ID(), by()))
		foreign := invite.New([]string{virtual.Addr("a"), virtual.Addr("b")}, algo.Key{1}, false, time.Now()).Encode()
		before := w.config("b").Version
		for _, c := range []struct {
			cfg          conch.Config
			field, words string
		}{
			{conch.Config{Invitation: expired}, "Invitation", "expired,conch invite"},
			{conch.Config{Invitation: used}, "Invitation", "has been used,conch invite"},
			{conch.Config{Invitation: revoked}, "Invitation", "revoked,conch invite"},
			{conch.Config{Invitation: good[:len(good)-9]}, "Invitation", "truncated,copy"},
			{conch.Config{Invitation: foreign}, "Invitation", "not for the cluster,conch invite"},
			{conch.Config{Invitation: good, Advertise: "nowhere.invalid"}, "Advertise", "cannot reach,nowhere.invalid:7400,firewall"},
			{conch.Config{Invitation: good, Advertise: "0.0.0.0", Listen: ":7400"}, "Advertise", "no address"},
			{conch.Config{Invitation: good, Advertise: strings.Replace(good, "invite-", "client-1.", 1)}, "Advertise", "a credential was given"},
			{conch.Config{Invitation: good, Advertise: good}, "Advertise", "in place of an address"},
			{conch.Config{Invitation: good, Site: good}, "Site", "in place of a name"},
			{conch.Config{Invitation: good, Algorithm: good}, "Algorithm", "in place of a name"},
			{conch.Config{Invitation: good, TLS: conch.TLS{Optional: true}}, "TLS", "always requires"},
			{conch.Config{Invitation: good, Peers: virtual.Peers(1)}, "Peers", "no list"},
			{conch.Config{Invitation: good, VoterCount: 4}, "VoterCount", "3 or 5"},
			{conch.Config{Invitation: good, ClientAddr: "7420"}, "ClientAddr", "HOST:PORT"},
		} {
			c.cfg.Name = "e"
			_, err := w.try(c.cfg)
			wantRefusal(t, err, c.field, strings.Split(c.words, ",")...)
			if strings.Contains(err.Error(), c.cfg.Invitation[60:90]) {
				t.Errorf("the invitation is in %v", err)
			}
			_, err = w.try(conch.Config{Name: "e"})
			wantRefusal(t, err, "Peers") // as with any empty disk
		}
		_, err := w.try(conch.Config{Name: "d", Dir: t.TempDir(), Invitation: good, Listen: ":7400", Advertise: "e.invalid"})
		wantRefusal(t, err, "Listen", "in use")
		w.stop("d")
		_, err = w.try(conch.Config{Name: "d", Dir: t.TempDir(), Invitation: good, Advertise: "e.invalid"})
		wantRefusal(t, err, "Name", "taken", "--name", "conch remove d")
		if now := w.config("b").Version; now != before {
			t.Errorf("the version has gone from %d to %d", before, now)
		}
		w.start(good, "e")
	})
}

func TestOneInvitationAdmitsOneOfTwo(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		invitation, errs := w.invite("a", conch.Invite{}), make(chan error)
		w.SetCut("e", "a", true) // So they ask different members.
		for _, name := range []string{"d", "e"} {
			go func() {
				_, err := w.try(conch.Config{Name: name, Invitation: invitation})
				errs <- err
			}()
		}
		wantRefusal(t, errors.Join(<-errs, <-errs), "Invitation", "has been used")
		if members := w.config("b").Members; len(members) != 4 {
			t.Errorf("the members are %v", members)
		}
	})
}

func TestStaleMemberAdmitsNobody(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		invitation := w.invite("c", conch.Invite{Reusable: true})
		for _, pair := range [][2]string{{"c", "a"}, {"c", "b"}, {"d", "a"}, {"d", "b"}} {
			w.SetCut(pair[0], pair[1], true)
		}
		must(0, w.peers["a"].Revoke(t.Context(), must(invite.Parse(invitation)).ID(), by()))
		_, err := w.tryFor(20*time.Second, conch.Config{Name: "d", Invitation: invitation})
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "majority") {
			t.Fatalf("got %v", err)
		}
		w.SetCut("c", "a", false)
		_, err = w.try(conch.Config{Name: "d", Invitation: invitation})
		wantRefusal(t, err, "Invitation", "revoked")
	})
}

func TestStaleMemberDoesNotRefuseANewInvitation(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		for _, pair := range [][2]string{{"b", "a"}, {"b", "c"}, {"d", "a"}} {
			w.SetCut(pair[0], pair[1], true)
		}
		w.start(w.invite("a", conch.Invite{}), "d")
	})
}

func TestInterruptedJoin(t *testing.T) {
	for _, first := range []string{"", "D.invalid"} { // the address of the first attempt
		inWorld(t, func(t *testing.T, w *world) {
			w.three()
			invitation := w.invite("a", conch.Invite{})
			w.Alias("D.invalid:7400", "d")
			if _, err := w.tryFor(time.Second, conch.Config{Name: "d", Invitation: invitation, Advertise: first}); !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("got %v", err)
			}
			await(t, "the admission", func() bool { return len(w.config("b").Members) == 4 })
			_, err := w.try(conch.Config{Name: "d"})
			wantRefusal(t, err, "Invitation", "has not finished joining")
			w.start(invitation, "d")
			lock(t, w.peers["d"])
			if d, _ := w.config("a").Member("d"); d.Addr != virtual.Addr("d") {
				t.Errorf("d is at %s", d.Addr)
			}
		})
	}
}

func TestRejoinAfterALostDisk(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		hold := must(w.peers["a"].Mutex("x").Lock(t.Context()))
		old, _ := w.config("a").Member("b")
		w.stop("b")
		rollBack := w.Snapshot("b")
		w.Wipe("b")
		w.start(w.invite("a", conch.Invite{}), "b")
		if b, _ := w.config("b").Member("b"); b.Key == old.Key || b.Votes || w.peers["b"].Ready() == nil {
			t.Errorf("b is %+v, and says: %v", b, w.peers["b"].Ready())
		}
		w.awaitVoters("b", "[a b c]")
		must(0, hold.Unlock())

		w.stop("b")
		rollBack()
		w.start("", "b")
		wantRemoved(t, w.peers["b"])
	})
}

func TestTwoOfFiveRejoin(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		invitation := must(w.Init(t.Context(), conch.Config{Name: "a", VoterCount: 5}))
		w.start("", "a")
		w.start(invitation, "b", "c", "d", "e")
		w.awaitVoters("a", "[a b c d e]")
		reusable := w.invite("a", conch.Invite{Reusable: true})
		w.stop("d", "e")
		w.Wipe("d")
		w.Wipe("e")
		w.start(reusable, "d", "e")
		await(t, "five voters", func() bool { return w.peers["d"].Health().Votes && w.peers["e"].Health().Votes })
	})
}

func TestLoopbackAddressInARealNetwork(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.Alias("10.0.0.1:7400", "a")
		w.Alias("127.0.0.1:7400", "b") // as if b ran on the machine of a
		invitation := must(w.Init(t.Context(), conch.Config{Name: "a", Advertise: "10.0.0.1"}))
		w.start("", "a")
		_, err := w.try(conch.Config{Name: "b", Advertise: "127.0.0.1", Invitation: invitation})
		wantRefusal(t, err, "Advertise", "only on one machine")
	})
}

func TestOthersSayThatAMachineIsStillJoining(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		invitation := w.invite("a", conch.Invite{})
		w.stop("b", "c") // Without a majority, c keeps trying to join.
		var joining sync.WaitGroup
		defer joining.Wait()
		joining.Go(func() { _, _ = w.try(conch.Config{Name: "c", Dir: t.TempDir(), Invitation: invitation}) })
		w.pass(20 * time.Second)
		socket := must(w.Dial(t.Context(), "a", virtual.Addr("c")))
		defer socket.Close()
		source := env.Open(w.peers["a"]).Member.Certs()
		err := source.Explain(tls.Client(socket, source.Client("c", "h2")).Handshake())
		if err == nil || !strings.Contains(err.Error(), "still joining") {
			t.Errorf("got %v", err)
		}
	})
}

func TestMemberRefusesAForeignInvitation(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.found("a")
		once := w.found("z")
		w.stop("a")
		_, err := w.try(conch.Config{Name: "a", Invitation: once})
		wantRefusal(t, err, "Invitation", "another cluster")
		w.start(w.invite("z", conch.Invite{Reusable: true}), "a")
		if !strings.Contains(w.log.String(), "it is ignored") || len(w.config("z").Members) != 1 {
			t.Error("a reusable invitation is not ignored")
		}
	})
}

func TestAllKnownMembersAreGone(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.found("a")
		must(w.try(conch.Config{Name: "sleeper", NoVote: true, Invitation: w.invite("a", conch.Invite{})}))
		w.stop("sleeper")
		w.start(w.invite("a", conch.Invite{}), "b")
		await(t, "b to connect", func() bool { return w.peers["b"].Ready() == nil })
		must(w.peers["a"].Leave(t.Context(), by()))
		wantRemoved(t, w.peers["a"])
		w.stop("a")
		w.start("", "sleeper")
		if w.pass(time.Minute); w.peers["sleeper"].Ready() == nil {
			t.Fatal("it is ready without knowing b")
		}
		w.stop("sleeper")
		w.start(w.invite("b", conch.Invite{}), "sleeper")
		w.awaitVoters("sleeper", "[b]")
	})
}

func TestListAndRevoke(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		first := must(invite.Parse(w.found("a")))
		a := w.peers["a"]
		w.start(first.Encode(), "b")
		w.start(w.invite("a", conch.Invite{}), "c")
		must(a.InviteClient(t.Context(), "billing", by()))
		list := must(a.Invitations(t.Context()))
		if len(list) != 2 || list[0].ID != first.ID() || list[0].Uses != 1 || !list[0].Expires.Equal(first.Expires()) || list[1].Client != "billing" {
			t.Fatalf("got %+v", list)
		}
		must(0, errors.Join(a.Revoke(t.Context(), first.ID(), by()), a.Revoke(t.Context(), "billing", by())))
		if list := must(a.Invitations(t.Context())); len(list) > 0 {
			t.Errorf("got %+v", list)
		}
		_, err := a.Remove(t.Context(), conch.Removal{Name: first.Encode()}, by())
		errs := []error{err, a.Revoke(t.Context(), first.Encode(), by())}
		if slices.ContainsFunc(errs, func(err error) bool { return !errors.Is(err, conch.ErrRefusedChange) || invite.Looks(err.Error()) }) {
			t.Errorf("got %v", errs)
		}
	})
}

func TestClusterWithoutInvitations(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		dir := t.TempDir()
		a := must(w.try(conch.Config{Name: "a", Peers: virtual.Peers(1), Dir: dir}))
		if _, err := a.Invite(t.Context(), conch.Invite{}, by()); !errors.Is(err, conch.ErrUnmanaged) {
			t.Errorf("got %v", err)
		}
		w.stop("a")
		_, err := w.try(conch.Config{Name: "a", Dir: dir, Invitation: w.found("z")})
		wantRefusal(t, err, "Dir", "by hand")
	})
}
