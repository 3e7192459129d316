package voters

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
)

func noon() time.Time { return time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC) }

// invited returns a configuration with invitations whose keys are their descriptions, and a client.
func invited(members string) algo.Configuration {
	c, later := surveyOf("pinned "+members).Configuration, noon().Add(time.Hour).Unix()
	c.Invitations = []algo.Invitation{
		{Key: keyOf("once"), Expires: later, Uses: 1},
		{Key: keyOf("used"), Expires: later},
		{Key: keyOf("expired"), Expires: noon().Unix(), Uses: 1},
		{Key: keyOf("always"), Reusable: true},
	}
	c.Clients = []algo.Client{{Name: "billing", Key: keyOf("billing")}}
	return c
}

func TestAdmit(t *testing.T) {
	for _, c := range []struct {
		members string
		joiners []string // name, address, key and invitation
		want    string
		refused []string
	}{
		{"a", []string{"b b:1 B once", "c c:1 C once", "d d:1 D always"}, "a b? d?", []string{"", "has been used", ""}},
		{"a", []string{"b b:1 B used", "b b:1 B expired", "b b:1 B other"}, "a", []string{"has been used", "expired at 2030-01-01T12:00:00Z", "revoked"}},
		{"a", []string{"b b:1 B billing", "b b:1 B a"}, "a", []string{"revoked", "revoked"}},
		{"a b", []string{"b x:1 B once", "c b:1 C once"}, "a b c?", []string{"--name or, if that machine is gone, run conch remove b", ""}},
		{"a b z?", []string{"z x:1 X always", "z y:1 Y always"}, "a b z?", []string{"", "is taken"}},
		{"a b z", []string{"z x:1 z always"}, "a b z", []string{"is taken"}},
		{"a b", []string{"c c:1 b once", "c c:1 once once", "C c:1 C once", "c c C once"}, "a b", []string{"listed twice", "listed twice", `"C"`, "HOST:PORT"}},
		{"a", []string{"b b:1 B always", "b b:1 X always", "b b:1 B always"}, "a b?", []string{"", "another machine", ""}},
		{"a b c?", []string{"b b:1 b used", "c x:1 c other", "b y:1 b always"}, "a b c?", []string{"", "", "is taken"}},
		{"a b c", []string{"b b:1 B used"}, "a b c", []string{"has been used"}},
		{"a b c d e", []string{"b b:1 B always", "c c:1 C once", "f f:1 F once"}, "a b? c d e f?", []string{"", ErrNextBatch.Error(), ""}},
		{"a b c? d?^", []string{"c c:1 C always", "d d:1 D always"}, "a b c? d?^", []string{"", ""}},
	} {
		var joiners []Joiner
		for _, text := range c.joiners {
			f := strings.Fields(text)
			joiners = append(joiners, Joiner{Name: algo.PeerName(f[0]), Addr: f[1], Key: keyOf(f[2]), Invitation: keyOf(f[3])})
		}
		before := invited(c.members)
		next, refused := Admit(before, joiners, []algo.Key{keyOf("z")}, noon())
		if got := marks(next); got != c.want || !reflect.DeepEqual(before, invited(c.members)) {
			t.Errorf("%s and %q: got %s, want %s; the argument is now %v", c.members, c.joiners, got, c.want, before)
		}
		for i, j := range joiners {
			if err := refused[i]; (err == nil) != (c.refused[i] == "") || !strings.Contains(fmt.Sprint(err), c.refused[i]) {
				t.Errorf("%s and %q: %s gets %v, want %q", c.members, c.joiners, c.joiners[i], err, c.refused[i])
			} else if err == nil && !next.Pins(algo.MemberKey, string(j.Name), j.Key) {
				t.Errorf("%s and %q: the key of %s is not pinned", c.members, c.joiners, j.Name)
			}
		}
	}
}

func TestFullListDropsDeadSpares(t *testing.T) {
	c := invited("a b c")
	for i := len(c.Members); i < membership.MaxMembers; i++ {
		name := fmt.Sprintf("m%04d", i)
		c.Members = append(c.Members, algo.Member{Name: algo.PeerName(name), Addr: name + ":1", Key: keyOf(name)})
	}
	var joiners []Joiner
	for _, name := range []string{"x", "m0009", "y"} {
		joiners = append(joiners, Joiner{Name: algo.PeerName(name), Addr: "new:1", Key: keyOf("new " + name), Invitation: keyOf("always")})
	}
	next, refused := Admit(c, joiners, []algo.Key{keyOf("c"), keyOf("m0009"), keyOf("m0005")}, noon())
	if refused[0] != nil || refused[1] != nil || !strings.Contains(fmt.Sprint(refused[2]), "conch remove") {
		t.Errorf("refused: %v", refused)
	}
	if text := amendment(c, next, nil); len(next.Voters()) != 3 || !strings.HasSuffix(text, "without a vote, m0005, which is dead, is removed to make room") {
		t.Errorf("the voters are %v after: %s", next.Voters(), text)
	}
}

func TestAuditEntryNamesTheRightsOfACredential(t *testing.T) {
	for encoded, want := range map[string]string{"": "(rights: unlimited)", "locks=bill-%2A&may=take": "(rights: take on bill-*)"} {
		c := invited("a b")
		next, err := AddClient(c, algo.Client{Name: "shop", Key: keyOf("shop"), Rights: encoded})
		if text := amendment(c, next, nil); err != nil || !strings.HasSuffix(text, want) {
			t.Errorf("got %q, want %s: %v", text, want, err)
		}
	}
}

func TestPinsKindNameAndKeyTogether(t *testing.T) {
	c, id := invited("a b"), keyOf("once").ID()
	for _, kind := range []algo.KeyKind{0, algo.MemberKey, algo.ClientKey, algo.InvitationKey} {
		for _, name := range []string{"", "a", "x", "billing", id} {
			for _, key := range []string{"", "a", "billing", "once", "CA"} {
				want := kind == algo.MemberKey && name == "a" && key == "a" || kind == algo.ClientKey && name == "billing" && key == "billing" ||
					kind == algo.InvitationKey && name == id && key == "once"
				if c.Pins(kind, name, keyOf(key)) != want {
					t.Errorf("kind %d, name %q, key %q: want %t", kind, name, key, want)
				}
			}
		}
	}
}

func TestListsAreBounded(t *testing.T) {
	c, open := invited("a"), algo.Invitation{Expires: noon().Add(time.Hour).Unix(), Uses: 1}
	var err error
	for i := 0; err == nil && i <= membership.MaxInvitations; i++ {
		open.Key = keyOf(fmt.Sprint(i))
		c, err = AddInvitation(c, open, noon())
	}
	if err == nil || len(c.Invitations) != membership.MaxInvitations || c.Pins(algo.InvitationKey, keyOf("used").ID(), keyOf("used")) {
		t.Errorf("%d invitations: %v", len(c.Invitations), err)
	}
	if later, err := AddInvitation(c, open, noon().Add(keepExpired+time.Hour)); err != nil || len(later.Invitations) != 2 {
		t.Errorf("a day later, %d invitations: %v", len(later.Invitations), err)
	}
	err = nil
	for i := 0; err == nil && i <= membership.MaxClients; i++ {
		c, err = AddClient(c, algo.Client{Name: "worker", Key: keyOf(fmt.Sprint("worker", i))})
	}
	if err == nil || len(c.Clients) != membership.MaxClients || membership.Check(c) != nil {
		t.Errorf("%d clients: %v, %v", len(c.Clients), err, membership.Check(c))
	}
}

func TestRevoke(t *testing.T) {
	c, err := AddClient(invited("a"), algo.Client{Name: "billing", Key: keyOf("second")})
	if err != nil {
		t.Fatal(err)
	}
	for what, want := range map[string][2]int{"billing": {4, 0}, keyOf("second").ID(): {4, 1}, keyOf("always").ID(): {3, 2}} {
		if next, err := Revoke(c, what); err != nil || [2]int{len(next.Invitations), len(next.Clients)} != want {
			t.Errorf("%s: %v, %v", what, next.Policy, err)
		}
	}
	if _, err := Revoke(c, "a-secret"); err == nil || strings.Contains(err.Error(), "a-secret") {
		t.Errorf("an unknown name: %v", err)
	}
}

// outcome returns the configuration after each step, or the error.
func outcome(t *testing.T, steps []Step, err error) string {
	t.Helper()
	var list []string
	for _, step := range steps {
		err = errors.Join(err, membership.Check(step.Next))
		list = append(list, marks(step.Next))
	}
	if err != nil {
		return "! " + err.Error()
	}
	return strings.Join(list, "; ")
}

func matches(got, want string) bool {
	why, refused := strings.CutPrefix(want, "! ")
	return got == want || refused && strings.HasPrefix(got, "! ") && strings.Contains(got, why)
}

func TestPlanWithPinnedKeys(t *testing.T) {
	for _, c := range []struct {
		members string
		change  Change
		want    string
	}{
		{"pinned a b c", Change{Remove: "c"}, "a b c?^"},
		{"pinned a b c-", Change{Remove: "c"}, "a b c?^"},
		{"pinned a b c?+", Change{Remove: "c"}, "a b c?^"},
		{"pinned a b c?^-", Change{Remove: "c"}, ""},
		{"pinned a b c?^", Change{Add: "c"}, "a b c"},
		{"pinned a b c", Change{Add: "d", Addr: "d:1"}, "! conch invite"},
		{"pinned a b c-", Change{Remove: "c", Add: "d", Addr: "c:1"}, "! conch invite"},
		{"pinned a b c- d?", Change{Remove: "c", Add: "d"}, "a b c?^ d?; a b c?^ d"},
		{"pinned a b c d?", Change{Remove: "c", Add: "d"}, "a b c d; a b c?^ d"},
		{"pinned a b c*", Change{Remove: "c", Add: "c"}, "a b c?^; a b c"},
		{"pinned a b c", Change{TTL: time.Second}, "a b c"},
		{"pinned a b c", Change{ReplaceAfter: -1}, "a b c"},
		{"pinned a b c", Change{ReplaceAfter: DefaultReplaceAfter}, ""},
		{"a b c", Change{ReplaceAfter: -1}, "! not made with conch init"},
	} {
		steps, err := Plan(surveyOf(c.members), c.change)
		if got := outcome(t, steps, err); !matches(got, c.want) {
			t.Errorf("%s, %+v: got %q, want %q", c.members, c.change, got, c.want)
		}
	}
	steps, err := Plan(surveyOf("pinned a b c-"), Change{Move: "c", Addr: "x:3"})
	if err != nil || steps[0].Next.Members[2] != (algo.Member{Name: "c", Addr: "x:3", ClientAddr: "x:2", Key: keyOf("c"), Votes: true}) {
		t.Errorf("a move: %+v, %v", steps, err)
	}
}

func TestPlanRemoval(t *testing.T) {
	for _, c := range []struct{ members, name, want, compromised string }{
		{"a b c d?", "c", "a b c d; a b d", "a b d?"},
		{"a b c d?", "a", "a b c d; b c d", "b c d?"},
		{"a b c d?", "d", "a b c", "a b c"},
		{"a b c d e?", "c", "a b d e?", "a b d e?"},
		{"a b c d?^ e?-", "c", "a b d?^ e?", "a b d?^ e?"},
		{"a b c- d?", "c", "a b d?", "a b d?"},
		{"a b c- d?", "b", "a b c d; a c d", "a b c d; a c d"},
		{"a b c-", "b", "! no majority", "! no majority"},
		{"a b?", "a", "a b; b", "a b; b"},
		{"a", "a", "! the last voter", "! the last voter"},
		{"a b c", "x", "", "a b c"},
		{"a b c d?- e?- f?", "d e f", "a b c", "a b c"},
		{"a b c- d?- e?", "c d", "a b e?", "a b e?"},
		{"a b c d? e? f?", "b c d", "a b c d? e f?; a c e f?; a c e f; a e f", "a c e? f?; a e? f?"},
		{"a b c-", "b c", "a b; a", "a b; a"},
	} {
		for newCA, want := range map[algo.Key]string{{}: c.want, keyOf("new CA"): c.compromised} {
			s := surveyOf("pinned " + c.members)
			s.Configuration = invited(c.members)
			var names []algo.PeerName
			for name := range strings.FieldsSeq(c.name) {
				names = append(names, algo.PeerName(name))
			}
			steps, err := PlanRemoval(s, Removal{Names: names, NewCA: newCA})
			if got := outcome(t, steps, err); !matches(got, want) {
				t.Errorf("%s without %s, new CA %s: got %q, want %q", c.members, c.name, newCA.ID(), got, want)
			}
			if len(steps) > 1 && steps[len(steps)-2].Next.CA != s.CA {
				t.Errorf("%s without %s: the CA is replaced before the last step", c.members, c.name)
			}
			policy := s.Policy
			if newCA != (algo.Key{}) {
				policy.CA, policy.Invitations, policy.Clients = newCA, nil, nil
			}
			if len(steps) > 0 && !steps[len(steps)-1].Next.Policy.Equal(policy) {
				t.Errorf("%s without %s: the policy is %v, want %v", c.members, c.name, steps[len(steps)-1].Next.Policy, policy)
			}
		}
	}
}
