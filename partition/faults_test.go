package partition_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// schedule plays random events. Its replicas are clients of the voters, or embed one of the peers d to f.
type schedule struct {
	*service
	*rand.Rand
}

func TestRandomEvents(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for seed := range longtest.Rounds[uint64](0, 3, 30) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			withService(t, 6, []int{7, 2, 16}[seed%3], func(service *service) {
				s := schedule{service, random}
				for _, peer := range []string{"d", "e", "f"} {
					s.cluster.Stop(peer)
				}
				for range 4 {
					s.add()
				}
				s.expect(settle)

				events := []func(){s.come, s.leave, s.crash, s.crashAndRestart, s.cutOff, s.restartVoter, s.crashVoter, s.deploy, s.resize}
				for _, i := range s.Perm(len(events)) {
					for len(s.running) < 3 {
						s.come()
					}
					s.Logf("event %d at %s", i, time.Now().Format(time.TimeOnly))
					events[i]()
				}
			})
		})
	}
}

func (s schedule) add() *replica {
	peer := []string{"d", "e", "f"}[s.IntN(3)]
	inUse := slices.ContainsFunc(s.running, func(r *replica) bool { return r.peer == peer })
	if inUse || s.IntN(3) == 0 {
		return s.client([]string{"a,b,c", "b,c,a", "c,a,b"}[s.IntN(3)])
	}
	s.cluster.Restart(peer)
	return s.embedded(peer)
}

func (s schedule) pick() *replica { return s.running[s.IntN(len(s.running))] }

func (s schedule) pause(most time.Duration) { synctest.Sleep(time.Duration(s.Int64N(int64(most)))) }

func (s schedule) come() {
	s.add()
	share := s.n / len(s.running)
	s.expectMoves("a new replica", settle, share, share)
}

func (s schedule) leave() {
	r := s.pick()
	share := s.share(r)
	s.stop(r)
	s.expectMoves("a stop", time.Second, share, share)
}

func (s schedule) crash() {
	r := s.pick()
	share := s.share(r)
	s.kill(r)
	s.expectMoves("a crash", ttl*3/2+time.Second, share, share)
}

func (s schedule) crashAndRestart() {
	r := s.pick()
	share := s.share(r)
	s.kill(r)
	s.pause(time.Second)
	s.add()
	// The new replica may have to wait for the old one's leases before it becomes a member.
	s.expectMoves("a crash with a restart", ttl+settle, share, share+s.n/len(s.running))
}

func (s schedule) cutOff() {
	r := s.pick()
	share := s.share(r)
	heal := s.cut(r)
	s.pause(3 * ttl)
	heal()
	s.expectMoves("a cut", settle+10*time.Second, 0, 2*share+1)
}

func (s schedule) restartVoter() {
	voter := []string{"a", "b", "c"}[s.IntN(3)]
	s.cluster.Stop(voter)
	s.pause(time.Second)
	s.cluster.Restart(voter)
	s.expectMoves("a restart of "+voter, settle, 0, 0)
}

func (s schedule) crashVoter() {
	voter := []string{"a", "b", "c"}[s.IntN(3)]
	s.cluster.Crash(voter)
	s.pause(2 * ttl)
	s.cluster.Restart(voter)
	s.expectMoves("a crash of "+voter, settle, 0, s.n)
}

// roll replaces all replicas, one at a time. It returns the most moves that this may take if each start and
// each stop moves one share.
func (s schedule) roll() (most int) {
	old := slices.Clone(s.running)
	for _, r := range old {
		s.add()
		s.pause(2 * ttl)
		most += s.share(r) + s.n/len(old) + 1
		s.stop(r)
	}
	return most
}

func (s schedule) deploy() { s.expectMoves("a deployment", settle, s.n, s.roll()+s.n) }

func (s schedule) resize() {
	s.n = 1 + (s.n+s.IntN(15))%16
	s.roll()
	s.expect(settle)
}

// TestPeerRestartMovesNothing has replicas that change to another peer, and replicas that wait for their only one.
func TestPeerRestartMovesNothing(t *testing.T) {
	t.Parallel()
	for name, clients := range map[string][]string{
		"several addresses": {"a,b,c", "b,c,a", "c,a,b", "a,c,b"},
		"one address":       {"a", "a", "b", "c", "a"},
	} {
		t.Run(name, func(t *testing.T) {
			withService(t, 3, 16, func(s *service) {
				for _, peers := range clients {
					s.client(peers)
					synctest.Sleep(time.Second)
				}
				s.expect(settle)

				for i, peer := range slices.Repeat([]string{"a", "b", "c"}, longtest.Pick(1, 5, 5)) {
					s.cluster.Stop(peer)
					synctest.Sleep(time.Duration(i) * 100 * time.Millisecond)
					s.cluster.Restart(peer)
					s.expectMoves("a restart of "+peer, ttl+time.Second, 0, 0)
				}
			})
		})
	}
}

func TestCrashLoopHarmsOneShare(t *testing.T) {
	t.Parallel()
	for _, peer := range []string{"", "d"} {
		for _, life := range longtest.Pick([]int{4}, []int{1, 4, 7, 10}, []int{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 13}) {
			t.Run(fmt.Sprintf("peer=%s/life=%ds", peer, life), func(t *testing.T) {
				withService(t, 4, 16, func(s *service) {
					for _, peers := range []string{"a", "b", "c"} {
						s.client(peers)
					}
					s.expect(settle)

					for range max(3, 15/life) {
						var r *replica
						if peer == "" {
							r = s.client("a")
						} else {
							s.cluster.Restart(peer)
							r = s.embedded(peer)
						}
						for range 4 * life {
							synctest.Sleep(time.Second / 4)
							if shares, sum := s.shares(); sum-shares[r.name] < 12 {
								s.Fatalf("the shares are %v, want at least 12 partitions at the three sound replicas", shares)
							}
						}
						s.kill(r)
					}
					s.expect(settle)
				})
			})
		}
	}
}
