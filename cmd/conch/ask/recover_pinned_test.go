package ask

import (
	"errors"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/peer/state"
)

func TestRecoverKeepsKeys(t *testing.T) {
	a := algo.Member{Name: "a", Addr: "a:1", ClientAddr: "a:2", Votes: true, Key: algo.Key{1}}
	reusable := algo.Invitation{Key: algo.Key{4}, Reusable: true}
	old := algo.Configuration{
		Version: 3, TTL: 5e9, Before: 5e9, Cluster: 9, Members: []algo.Member{a, {Name: "b", Addr: "b:1", Votes: true, Key: algo.Key{2}}},
		Policy: algo.Policy{CA: algo.Key{3}, WantVoters: 3, Invitations: []algo.Invitation{reusable, {Key: algo.Key{5}, Uses: 1}}},
	}
	stored := func(name algo.PeerName, c algo.Configuration) string {
		dir := filepath.Join(t.TempDir(), string(name))
		s, err := state.Open(dir, name, state.Moment{Wall: time.Now()})
		if err == nil {
			err = errors.Join(s.KeepMembership(membership.Record{Configuration: c}), s.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
		return dir
	}
	later := old
	later.Version, later.Clients = 4, []algo.Client{{Name: "billing", Key: algo.Key{6}}}
	newCA := later
	newCA.CA = algo.Key{7}
	dir := stored("a", old)
	conchtest.Refuses(t, program(), "voters recover --yes "+dir+" "+stored("b", newCA), exit.False, "recover at b instead")

	if code, out, said := runConch(t, "voters", "recover", "--yes", dir, stored("b", later)); code != 0 || !strings.Contains(out, "conch join") {
		t.Fatalf("exit code %d: %s%s", code, out, said)
	}
	got, err := state.Inspect(dir)
	a.ID, later.Invitations = got.Record.ID, []algo.Invitation{reusable}
	if c := got.Record.Configuration; err != nil || !reflect.DeepEqual(c.Members, []algo.Member{a}) || !c.Policy.Equal(later.Policy) {
		t.Errorf("members %+v, policy %+v: %v", c.Members, c.Policy, err)
	}
}
