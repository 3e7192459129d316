package deployment

import (
	"maps"
	"os"
	"slices"
	"testing"
)

// eachLanguage runs a test with the shop in Go and with the shop in Python.
func eachLanguage(t *testing.T, from recipes, test func(*site)) {
	if os.Getenv("CONCH_DEPLOYMENT") == "" {
		t.Skip("to run it, use .ci/run deployment, which puts conch and a python3 with gunicorn into PATH")
	}
	t.Parallel()
	for language, build := range map[string]func(*testing.T, recipes) shop{"go": goShop, "python": pythonShop} {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			test(newSite(t, build(t, from)))
		})
	}
}

func TestDeployment(t *testing.T) {
	eachLanguage(t, manualRecipes(t), func(s *site) {
		s.t.Log("version 0 needs no migration, and serves the first requests")
		v0 := []*replica{s.startReplica(0, "a"), s.startReplica(0, "b"), s.startReplica(0, "c")}
		for _, r := range v0 {
			s.admit(r)
		}

		s.t.Log("version 2 is deployed while version 1 migrates")
		v1c, v2a := s.deployDuringMigration()
		v2 := []*replica{v2a, s.startReplica(2, "b"), s.startReplica(2, "c")}
		s.until("all of version 2 waits", func() bool { return s.waitingToMigrate() == len(v2) })
		s.database.finishStep(1)
		s.await(0, event{verb: "begins", subject: "migration", detail: "2"})

		s.t.Log("version 1 starts and replaces version 0 while version 2 migrates")
		v1 := []*replica{s.startReplica(1, "a"), s.startReplica(1, "b"), v1c}
		s.replace(v0, v1)

		s.t.Log("each peer restarts under the migration, the leader and the requests")
		s.restartPeers()

		s.t.Log("version 2 replaces version 1")
		s.database.finishStep(2)
		s.replace(v1, v2)

		s.t.Log("the leader is killed, and the others go on after its lease")
		s.killLeader()
		s.awaitLeader()
		s.awaitTraffic()

		s.readLog()
		s.requireNoFault()
		if ended := s.count(0, event{verb: "ends", subject: "migration"}); ended != 2 {
			s.t.Errorf("%d migrations have ended, want 2", ended)
		}
		s.t.Logf("%d of %d requests have succeeded", s.count(0, event{verb: "answers", detail: "200"}), s.count(0, event{verb: "answers"}))
	})
}

// The same deployment must fail if each version migrates under a lock of its own.
func TestDeploymentFailsWithALockPerVersion(t *testing.T) {
	unsafe := manualRecipes(t)
	maps.Copy(unsafe, lockPerVersion)
	eachLanguage(t, unsafe, func(s *site) {
		s.deployDuringMigration()
		const want = "migration overlaps: v2-a begins while v1-c works"
		if !slices.Contains(s.judge.faults, want) {
			s.t.Errorf("the judge says %q, want %q", s.judge.faults, want)
		}
	})
}

// deployDuringMigration starts a replica of version 1, and during its migration one of version 2. It
// returns when the second replica either waits or migrates, too.
func (s *site) deployDuringMigration() (v1, v2 *replica) {
	v1 = s.startReplica(1, "c")
	s.await(0, event{replica: v1.name, verb: "begins", subject: "migration"})

	v2 = s.startReplica(2, "a")
	s.until(v2.name+" waits or migrates", func() bool {
		return s.count(0, event{replica: v2.name, verb: "begins"}) > 0 || s.waitingToMigrate() > 0
	})
	return v1, v2
}

func (s *site) waitingToMigrate() int {
	v, err := s.locks.Look(s.t.Context(), "migrate")
	if err != nil {
		return 0
	}
	return len(v.Lock("migrate").Waiters)
}

// replace stops each old replica as soon as its successor serves.
func (s *site) replace(old, successors []*replica) {
	for i, r := range old {
		s.admit(successors[i])
		s.stopReplica(r)
	}
}

// restartPeers restarts one peer at a time. The leader must keep its hold.
func (s *site) restartPeers() {
	leadersToken := func() uint64 {
		s.awaitLeader()
		v := s.look()
		leader := v.Lock("scheduler").Holder
		if leader == nil {
			s.t.Fatal("a leader works without the lock")
		}
		return leader.Token
	}

	before := leadersToken()
	for _, p := range s.peers {
		s.restartPeer(p)
	}
	if after := leadersToken(); after != before {
		s.t.Fatalf("the leader has lost its lock: the token was %d, and is %d", before, after)
	}
}
