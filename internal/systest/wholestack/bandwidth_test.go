package wholestack

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

// This file tries work in bulk on slow uplinks, beside holders that must not notice. The TTL is the default.

const (
	megabit          = 1_000_000
	replaceSlowAfter = 30 * time.Second
)

// sites is a cluster whose machines have slow uplinks.
type sites struct {
	*conchtest.Cluster
	t     *testing.T
	world *virtual.World
	holds []*conch.Hold
}

// atSites runs a test with a new cluster of so many peers and voters, whose uplinks have no limit yet.
func atSites(t *testing.T, peers, voters int, test func(s *sites)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.NewInvited(t, peers, func(c *conch.Config) { c.VoterCount, c.ReplaceAfter = voters, replaceSlowAfter })
		test(&sites{Cluster: cluster, t: t, world: env.Open(cluster)})
	})
}

func (s *sites) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *sites) limit(bitsPerSecond int) {
	for _, peer := range s.Peers() {
		s.world.Limit(peer.Name(), bitsPerSecond)
	}
}

// hold takes so many new locks at a peer.
func (s *sites) hold(peer string, count int, options ...conch.Option) {
	s.t.Helper()
	options = append(options, noWarnings())
	for range count {
		h, err := s.Peer(peer).Mutex(fmt.Sprint("work/", len(s.holds))).Lock(s.t.Context(), options...)
		s.must(err)
		s.holds = append(s.holds, h)
	}
}

// read takes so many shares of one lock.
func (s *sites) read(from conch.Locks, count int) {
	s.t.Helper()
	for range count {
		h, err := from.RWMutex("read").RLock(s.t.Context())
		s.must(err)
		s.holds = append(s.holds, h)
	}
}

// holdEachKind takes an exclusive hold, a shared one and a long lease at each of the peers.
func (s *sites) holdEachKind(peers ...string) {
	s.t.Helper()
	for _, peer := range peers {
		s.hold(peer, 1)
		s.hold(peer, 1, conch.WithLease(20*time.Second))
		s.read(s.Peer(peer), 1)
	}
}

func (s *sites) invite() string {
	s.t.Helper()
	var invitation string
	s.must(within(time.Minute, func(ctx context.Context) (err error) {
		invitation, err = s.Peer("a").Invite(ctx, conch.Invite{}, request())
		return err
	}))
	return invitation
}

func (s *sites) lost() (count int) {
	for _, h := range s.holds {
		if h.Context().Err() != nil {
			count++
		}
	}
	return count
}

// watch lets time pass. Meanwhile no peer may warn of a slow link.
func (s *sites) watch(d time.Duration) {
	s.t.Helper()
	for range d / time.Second {
		<-time.After(time.Second)
		for _, peer := range s.Peers() {
			if warnings := slowLinks(peer); len(warnings) > 0 {
				s.t.Fatalf("%s warns: %v", peer.Name(), warnings)
			}
		}
	}
}

// checkUnharmed checks that all holds last, and that each peer can take a free lock.
func (s *sites) checkUnharmed() {
	s.t.Helper()
	if lost := s.lost(); lost > 0 {
		s.t.Errorf("%d of %d holds are lost", lost, len(s.holds))
	}
	for _, peer := range s.Peers() {
		err := within(5*time.Second, func(ctx context.Context) error {
			return peer.Mutex("free").Do(ctx, func(context.Context, conch.Token) error { return nil })
		})
		if err != nil {
			s.t.Errorf("%s cannot take a free lock: %v", peer.Name(), err)
		}
	}
}

func TestCopyCostsNoHold(t *testing.T) {
	causes := map[string]func(*sites){
		"invitation": func(s *sites) { s.invite() },
		"restart":    func(s *sites) { s.Stop("c"); s.Restart("c") },
	}
	for _, voters := range []int{3, 5} {
		for _, megabits := range longtest.Pick([]int{1}, []int{1, 2, 10}, []int{1, 2, 10}) {
			for name, cause := range causes {
				t.Run(fmt.Sprintf("%d voters, %d Mbit, %s", voters, megabits, name), func(t *testing.T) {
					atSites(t, voters, voters, func(s *sites) {
						s.must(storeNotes(s.Peer("a"), 300))
						s.holdEachKind("a", "b")
						s.limit(megabits * megabit)

						cause(s)
						s.watch(time.Minute)
						s.checkUnharmed()
						s.invite() // The next version needs the whole copy.
					})
				})
			}
		}
	}
}

func TestCopyOfAFullStoreCostsNoHold(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	atSites(t, 3, 3, func(s *sites) {
		s.holdEachKind("a", "b", "c")
		if err := storeNotes(s.Peer("a"), 20_000); !errors.Is(err, conch.ErrNotesFull) {
			s.t.Fatalf("the store is not full: %v", err)
		}
		<-time.After(time.Minute) // No slow uplink could have used so many locks at once. Their terms end.
		s.limit(megabit)

		s.invite()
		s.watch(25 * time.Minute)
		s.checkUnharmed()
		s.invite()
	})
}

// The manual states what 1 Mbit/s carries.
func TestStatedBandwidth(t *testing.T) {
	longtest.Skip(t)
	for name, load := range map[string]func(*sites){
		"holds":  func(s *sites) { s.hold("a", 1000) },
		"leases": func(s *sites) { s.hold("a", 200, conch.WithLease(20*time.Second)) },

		"readers of a client": func(s *sites) {
			s.read(s.Client("a"), 1000)
			s.watch(10 * time.Second) // The readers have entered within one instant, and now get their tickets.
		},
		"idle readers at a peer": func(s *sites) {
			s.read(s.Peer("a"), 999)
			s.read(s.Peer("b"), 1) // It takes the token away, so each of the others asks for time once.
			s.watch(10 * time.Second)
		},
		"readers at a peer that loses the token": func(s *sites) { // They count double.
			s.read(s.Peer("a"), 500)
			s.read(s.Peer("b"), 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			atSites(t, 3, 3, func(s *sites) {
				load(s)
				s.limit(megabit)

				s.invite()
				s.watch(30 * time.Second)
				s.Stop("c")
				s.Restart("c")
				s.watch(30 * time.Second)
				s.checkUnharmed()
			})
		})
	}
}

func TestListsWorkAtASlowSpare(t *testing.T) {
	for _, megabits := range []int{1, 2} {
		t.Run(fmt.Sprint(megabits, " Mbit"), func(t *testing.T) {
			atSites(t, 4, 3, func(s *sites) {
				const notes = 300
				spare := s.spare()
				s.must(storeNotes(spare, notes))
				s.must(spare.Mutex("report").Do(s.t.Context(), func(context.Context, conch.Token) error { return nil }, conch.Once("today")))
				s.holdEachKind("a", "b", "c", "d")
				s.limit(megabits * megabit)

				list, err := spare.Jobs(s.t.Context(), "")
				if err != nil || list.Incomplete != "" || len(list.Jobs) != 1 {
					s.t.Errorf("the list has %d jobs: %q, %v", len(list.Jobs), list.Incomplete, err)
				}
				saved, err := spare.Backup(s.t.Context(), io.Discard, request())
				if err != nil || saved != notes+1 {
					s.t.Errorf("the backup has %d locks: %v", saved, err)
				}
				s.checkUnharmed()
			})
		})
	}
}

// spare returns a peer without a vote.
func (s *sites) spare() *conch.Peer {
	for _, peer := range s.Peers() {
		if !peer.Health().Votes {
			return peer
		}
	}
	s.t.Fatal("all peers vote")
	return nil
}

func slowLinks(peer *conch.Peer) (warnings []string) {
	for _, p := range peer.Health().Problems {
		if p.Kind == view.ProblemSlowLink {
			warnings = append(warnings, p.Text)
		}
	}
	return warnings
}

// A voter's own holds need more than its uplink carries.
func TestHealthNamesALinkThatLags(t *testing.T) {
	atSites(t, 4, 3, func(s *sites) {
		s.hold("a", 100, conch.WithLease(time.Hour))
		before, err := s.Peer("b").Voters(s.t.Context())
		s.must(err)

		changes := s.Peer("a").PeersChanged()
		s.world.Limit("a", megabit/10)
		ctx, stop := context.WithCancel(s.t.Context())
		var writers sync.WaitGroup
		defer writers.Wait()
		defer stop()
		for _, h := range s.holds {
			writers.Go(func() {
				for pause(ctx, time.Second) {
					_ = h.SetNote(ctx, make([]byte, conch.MaxNote)) // Most writes fail.
				}
			})
		}
		<-time.After(30 * time.Second)

		select {
		case <-changes:
		default:
			s.t.Error("a watch of the peers has not been told")
		}
		if h := s.Peer("a").Health(); h.Ready || h.Majority || !strings.Contains(h.Reason, "the link to b lags by") {
			s.t.Errorf("the slow peer is %s", h)
		}
		s.must(within(15*time.Second, func(ctx context.Context) error {
			return s.Client("a,b,c").Mutex("elsewhere").Do(ctx, func(context.Context, conch.Token) error { return nil })
		}))
		warnings := slowLinks(s.Peer("b"))
		if h := s.Peer("b").Health(); !h.Ready || h.Survives != 0 || len(warnings) != 2 || !strings.Contains(warnings[0], "voter a") {
			s.t.Errorf("another voter is %s, and warns: %v", h, warnings)
		}

		<-time.After(2 * replaceSlowAfter)
		after, err := s.Peer("b").Voters(s.t.Context())
		if err != nil || after.Version != before.Version {
			s.t.Errorf("the configuration has changed to %+v: %v", after, err)
		}

		stop()
		s.world.Limit("a", 0)
		<-time.After(10 * time.Second)
		s.holds = nil
		s.watch(10 * time.Second)
		s.checkUnharmed()
	})
}

// Each piece of work is at a spare, whose uplink also carries renewals.
func TestWorkInBulkCostsNoHold(t *testing.T) {
	longtest.Skip(t)
	const notes = 300
	for name, work := range map[string]func(ctx context.Context, spare *conch.Peer, backup io.Reader) error{
		"restore": func(ctx context.Context, spare *conch.Peer, backup io.Reader) error {
			_, pruned := spare.Prune(ctx, conch.Pruning{Notes: true}, request())
			_, restored := spare.Restore(ctx, backup, request())
			return errors.Join(pruned, restored)
		},
		"prune": func(ctx context.Context, spare *conch.Peer, _ io.Reader) error {
			_, err := spare.Prune(ctx, conch.Pruning{Notes: true}, request())
			return err
		},
		"look": func(ctx context.Context, spare *conch.Peer, _ io.Reader) error {
			_, err := spare.Look(ctx, "")
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			atSites(t, 4, 3, func(s *sites) {
				var backup bytes.Buffer
				s.must(storeNotes(s.spare(), notes))
				_, err := s.spare().Backup(s.t.Context(), &backup, request())
				s.must(err)
				s.holdEachKind("a", "b", "c", "d")
				s.hold("a", 500)
				s.limit(megabit)

				s.must(within(5*time.Minute, func(ctx context.Context) error { return work(ctx, s.spare(), &backup) }))
				<-time.After(15 * time.Second)
				s.checkUnharmed()
			})
		})
	}
}
