package join_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/invite"
)

func TestJoinVia(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		file := soloFile("a.invalid")
		must(0, w.bootSolo(file, machine{name: "a"}))
		invitation := w.invite("a", conch.Invite{Reusable: true})
		w.start(invitation, "b", "c")
		w.awaitVoters("a", "[a b c]")
		w.stop("a")
		if _, err := w.tryFor(10*time.Second, conch.Config{Name: "d", Invitation: invitation}); err == nil || !strings.Contains(err.Error(), "--via") {
			t.Errorf("without Via: %v", err)
		}
		_, err := w.try(conch.Config{Name: "d", Invitation: invitation, Via: "b.invalid:0"})
		wantRefusal(t, err, "Via", "the port")
		lock(t, must(w.try(conch.Config{Name: "d", Invitation: invitation, Via: "b.invalid"})))
		lock(t, must(w.try(conch.Config{Name: "e", Invitation: file, Via: "nowhere.invalid, c.invalid:7400"})))
	})
}

// warned returns the clients whose credentials have a warning, and "machines" for each such invitation.
func (w *world) warned(at string) (names []string) {
	for _, i := range must(w.peers[at].Invitations(w.t.Context())) {
		if i.Warning != "" {
			names = append(names, cmp.Or(i.Client, "machines"))
		}
	}
	return names
}

func (w *world) warns(at, words string) bool {
	return strings.Contains(strings.Join(w.peers[at].Health().Warnings, "\n"), words)
}

func TestStaleSecretsAreReported(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		first := must(w.Init(t.Context(), conch.Config{Name: "a", ClientAddr: ":7420", ReplaceAfter: replaceAfter}))
		w.start("", "a")
		client := func(name, via string) credential.Credential {
			return must(credential.Parse(must(w.peers["a"].InviteClientWith(t.Context(), conch.ClientInvite{Name: name, Via: via}, by()))))
		}
		want := func(names ...string) {
			t.Helper()
			if got := w.warned("a"); !slices.Equal(got, names) {
				t.Errorf("there are warnings for %v, want %v", got, names)
			}
		}
		w.invite("a", conch.Invite{Reusable: true})
		client("early", "")
		client("future", "10.0.0.1,10.0.0.2")
		if got := client("named", "conch.invalid").Addrs; !slices.Equal(got, []string{"conch.invalid:7420", "a.invalid:7420"}) {
			t.Errorf("the credential has %v", got)
		}
		if got := must(invite.Parse(w.invite("a", conch.Invite{Reusable: true, Via: "conch.invalid"}))).Addrs; !slices.Equal(got, []string{"conch.invalid:7400", "a.invalid:7400"}) {
			t.Errorf("the invitation has %v", got)
		}
		if want("machines", "early", "future"); w.warns("a", "--list") {
			t.Error("the only member has a warning, although no secret could name more members")
		}

		w.start(first, "b", "c")
		w.awaitVoters("a", "[a b c]")
		client("late", "")
		if want("machines", "early", "future"); !w.warns("b", "3 invitations or credentials") {
			t.Errorf("b warns: %q", w.peers["b"].Health().Warnings)
		}

		w.start(w.invite("a", conch.Invite{Uses: 2}), "d", "e")
		for _, gone := range []struct{ name, voters string }{{"b", "[a c d]"}, {"c", "[a d e]"}} {
			w.stop(gone.name)
			w.awaitVoters("a", gone.voters)
		}
		if got := client("last", "").Addrs; len(got) != 3 {
			t.Errorf("a new credential has the addresses %v", got)
		}
		want("machines", "early", "future", "late")
	})
}

func TestMemberThatKnowsNobodyNamesTheCure(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.stop("b")
		w.pass(time.Second)
		if w.warns("a", "invitation") {
			t.Errorf("with a majority: %q", w.peers["a"].Health().Warnings)
		}
		w.stop("c")
		if w.pass(time.Hour); w.warns("a", "conch join") || !w.warns("a", "keep its state directory") {
			t.Errorf("as the survivor: %q", w.peers["a"].Health().Warnings)
		}
		w.stop("a")
		w.start("", "b")
		if !w.warns("b", "get an invitation") {
			t.Errorf("alone: %q", w.peers["b"].Health().Warnings)
		}
	})
}
