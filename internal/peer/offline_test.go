package peer_test

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
)

// stopped is a cluster with directories whose settings change while it is stopped.
type stopped struct {
	t     *testing.T
	world *virtual.World
	dir   string
	ttl   time.Duration
	peers map[rune]*conch.Peer
}

func newStopped(t *testing.T) *stopped {
	s := &stopped{t, virtual.NewWorld(), t.TempDir(), time.Second, map[rune]*conch.Peer{}}
	t.Cleanup(func() { s.down("abcde") })
	return s
}

func (s *stopped) join(name rune, voters string) (*conch.Peer, error) {
	cfg := conch.Config{Name: string(name), Peers: conch.Peers{}, TTL: s.ttl, Dir: filepath.Join(s.dir, string(name))}
	for _, v := range voters {
		other := strings.ToLower(string(v)) // A capital stands for a peer without a vote.
		if cfg.Peers[other] = virtual.Addr(other); other == string(v) {
			cfg.Voters = append(cfg.Voters, other)
		}
	}
	return s.world.Join(s.t.Context(), cfg)
}

func (s *stopped) up(names, voters string) {
	s.t.Helper()
	for _, name := range names {
		var err error
		if s.peers[name], err = s.join(name, voters); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *stopped) down(names string) {
	for _, name := range names {
		if p := s.peers[name]; p != nil {
			p.Close()
		}
	}
}

// forget stops a voter, and accepts the loss of its notes.
func (s *stopped) forget(name rune) {
	s.down(string(name))
	if err := os.Remove(filepath.Join(s.dir, string(name), "state.db")); err != nil {
		s.t.Fatal(err)
	}
}

// note reads the note of a lock within a hold, and replaces it unless write is empty.
func (s *stopped) note(at rune, lock, write string) (string, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	hold, err := s.peers[at].Mutex(lock).Lock(ctx)
	if err != nil {
		s.t.Fatal(err)
	}
	defer hold.Unlock()
	note, err := hold.Note(ctx)
	if err == nil && write != "" {
		err = hold.SetNote(ctx, []byte(write))
	}
	return string(note), err
}

// missedByAB leaves a stopped cluster of five in which only c, d and e have the note of x.
func missedByAB(t *testing.T) *stopped {
	s := newStopped(t)
	s.up("abcde", "abcde")
	_, err := s.note('a', "all", "known to all")
	<-time.After(time.Minute)
	s.down("ab")
	if _, missed := s.note('c', "x", "done"); err != nil || missed != nil {
		t.Fatal(err, missed)
	}
	s.down("cde")
	return s
}

func TestFewerVotersKeepNotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := missedByAB(t)
		s.up("ab", "abc")
		if note, err := s.note('a', "x", ""); err == nil {
			t.Fatalf("a and b, which have missed the note, say that it is %q", note)
		}
		s.up("c", "abc")
		<-time.After(time.Minute)
		s.down("c")
		if note, err := s.note('a', "x", ""); note != "done" {
			t.Errorf("the note is %q, %v", note, err)
		}
	})
}

func TestVotersThatWouldLoseNotesAreRefused(t *testing.T) {
	for _, between := range []string{"", "abc"} {
		synctest.Test(t, func(t *testing.T) {
			s := missedByAB(t)
			if between != "" { // A step counts only once the notes are copied.
				s.up("a", between)
				s.down("a")
			}
			_, err := s.join('a', "ab")
			if wrong, ok := errors.AsType[*conch.ConfigError](err); !ok || wrong.Field != "Voters" || !strings.Contains(err.Error(), "only c, d, e have") {
				t.Fatalf("got %v", err)
			}
			s.up("abcde", "abcde")
			if note, err := s.note('a', "x", ""); note != "done" {
				t.Errorf("the note is %q, %v", note, err)
			}
		})
	}
}

func TestClusterWithoutNotesMayHaveAnyVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStopped(t)
		s.up("abc", "abc")
		s.down("abc")
		s.up("a", "a")
		if note, err := s.note('a', "x", ""); !errors.Is(err, conch.ErrIncomplete) || !strings.Contains(err.Error(), "remove state.db") {
			t.Errorf("before the loss is accepted, the note is %q, %v", note, err)
		}
		s.forget('a')
		s.up("a", "a")
		if note, err := s.note('a', "x", "first"); note != "" || err != nil {
			t.Errorf("the note is %q, %v", note, err)
		}
	})
}

// Only a is left of the former voters, and it has missed the only note. The others are new.
func TestVotersWithoutNotesDoNotDenyThem(t *testing.T) {
	for _, voters := range []string{"a", "ade"} {
		synctest.Test(t, func(t *testing.T) {
			s := newStopped(t)
			s.up("abc", "abc")
			<-time.After(time.Minute)
			s.down("a")
			if _, err := s.note('b', "x", "done"); err != nil {
				t.Fatal(err)
			}
			s.down("bc")
			for range 2 { // A restart does not end the doubt.
				s.up(voters, voters)
				<-time.After(time.Minute)
				for _, at := range voters {
					if note, err := s.note(at, "x", ""); err == nil {
						t.Errorf("%c of %s says that the note is %q", at, voters, note)
					}
					if _, err := s.peers[at].Backup(t.Context(), io.Discard, conch.Request{By: "operator"}); !errors.Is(err, conch.ErrIncomplete) {
						t.Errorf("a backup at %c of %s: %v", at, voters, err)
					}
				}
				if warning := s.peers['a'].Status().Store.Warning; !strings.Contains(warning, "former voters") {
					t.Errorf("the warning is %q", warning)
				}
				s.down(voters)
			}
			s.up("abc", "abc")
			if note, err := s.note('a', "x", ""); note != "done" {
				t.Errorf("the note is %q, %v", note, err)
			}
		})
	}
}

// New voters write nothing while one doubts, and need no restart when it accepts the loss.
func TestLossOfNotesIsAcceptedAtOneVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStopped(t)
		s.up("abc", "abc")
		s.down("abc")
		s.up("ade", "ade")
		ctx, cancel := context.WithTimeout(t.Context(), 10*s.ttl)
		defer cancel()
		hold, err := s.peers['d'].Mutex("x").Lock(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if hold.SetNote(ctx, []byte("early")) == nil || hold.Unlock() != nil {
			t.Error("d writes a note, or loses its hold")
		}
		s.forget('a')
		s.up("a", "ade")
		if note, err := s.note('d', "x", "first"); note != "" || err != nil {
			t.Errorf("the note is %q, %v", note, err)
		}
	})
}

// removedWithoutC leaves a stopped cluster in which a note was removed while c had no vote.
func removedWithoutC(t *testing.T) *stopped {
	s := newStopped(t)
	s.up("abc", "abc")
	if _, err := s.note('c', "x", "old"); err != nil {
		t.Fatal(err)
	}
	<-time.After(s.ttl)
	s.down("abc")
	s.up("abc", "abC")
	if err := s.peers['a'].SetNote(t.Context(), "x", 0, nil, operator); err != nil {
		t.Fatal(err)
	}
	<-time.After(5 * s.ttl)
	s.down("abc")
	return s
}

func TestFormerVoterBringsNothingBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := removedWithoutC(t)
		_, err := s.join('c', "Abc")
		if wrong, ok := errors.AsType[*conch.ConfigError](err); !ok || wrong.Field != "Voters" || !strings.Contains(err.Error(), "remove state.db") {
			t.Fatalf("in place of a: %v", err)
		}
		s.up("abc", "abc")
		<-time.After(5 * s.ttl)
		if note, err := s.note('c', "x", ""); note != "" || err != nil {
			t.Errorf("the removed note is %q, %v", note, err)
		}
	})
}

// The way back from a list that would lose notes stays open, even if their holders have run with it.
func TestFormerVotersKeepTheOnlyCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := missedByAB(t)
		s.up("cde", "abCDE")
		s.down("cde")
		s.up("abcde", "abcde")
		if note, err := s.note('a', "x", ""); note != "done" {
			t.Errorf("the note is %q, %v", note, err)
		}
	})
}

// The voters change twice, and b never gets the note. The way back stays open, although neither step
// alone would lose it.
func TestFormerVoterKeepsWhatItHasNotPassedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStopped(t)
		s.up("abc", "abc")
		<-time.After(time.Minute)
		s.down("b")
		if _, err := s.note('a', "x", "done"); err != nil {
			t.Fatal(err)
		}
		s.down("ac")
		s.up("a", "ab")
		s.down("a")
		s.up("ab", "Ab")
		s.down("ab")
		s.up("ab", "ab")
		if note, err := s.note('b', "x", ""); note != "done" {
			t.Errorf("the note is %q, %v", note, err)
		}
	})
}

// A bare majority has a note, and the voters become any others of which one is an old one.
func TestEveryOfflineChange(t *testing.T) {
	for _, before := range longtest.Pick(nil, []string{"abc"}, []string{"ab", "abc", "abcd", "abcde"}) {
		for set := range 1 << longtest.Pick(0, 4, 5) {
			var after string
			for i, name := range "abcde" {
				if set>>i&1 == 1 {
					after += string(name)
				}
			}
			if strings.ContainsAny(after, before) {
				t.Run(before+" to "+after, func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { changeOffline(t, before, after) })
				})
			}
		}
	}
}

// changeOffline demands that the note is read if half of the voters stay. Otherwise nobody may deny
// it, a voter has to name the way back, and that has to work.
func changeOffline(t *testing.T, before, after string) {
	s := newStopped(t)
	s.up(before, before)
	<-time.After(5 * s.ttl)
	s.down(before[:(len(before)-1)/2])
	if _, err := s.note(rune(before[len(before)-1]), "x", "done"); err != nil {
		t.Fatal(err)
	}
	s.down(before)
	var running, said string
	kept := 0
	for _, name := range after {
		kept += strings.Count(before, string(name))
		if peer, err := s.join(name, after); err != nil {
			said += err.Error()
		} else {
			s.peers[name], running, said = peer, running+string(name), said+peer.Status().Store.Warning
		}
	}
	safe := 2*kept >= len(before)
	if strings.Contains(said, "former voters") == safe {
		t.Fatalf("the voters say %q", said)
	}
	<-time.After(5 * s.ttl)
	for _, at := range running {
		if !safe && 2*len(running) <= len(after) {
			break // Nobody gets a lock.
		}
		if note, err := s.note(at, "x", ""); safe && note != "done" || !safe && err == nil {
			t.Errorf("at %c, the note is %q, %v", at, note, err)
		}
	}
	if s.down(after); !safe {
		s.up(before, before)
		if note, err := s.note('a', "x", ""); note != "done" {
			t.Errorf("with the former voters, the note is %q, %v", note, err)
		}
	}
}

func TestLoweredTTLTakesEffectWhenOldLeasesAreOver(t *testing.T) {
	for _, c := range []struct{ ran, abstains time.Duration }{{9 * time.Second, 10 * time.Second}, {12 * time.Second, time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			s := newStopped(t)
			s.ttl = 10 * time.Second
			s.up("ab", "ab")
			<-time.After(time.Minute)
			s.down("ab")
			s.ttl = time.Second
			s.up("ab", "ab")
			<-time.After(c.ran)
			s.world.Crash(s.peers['a'])
			s.down("a")
			s.up("a", "ab")
			if got := s.peers['a'].Status().Abstains; got.Round(time.Second) != c.abstains {
				t.Errorf("after %s with the shorter TTL, a crash costs %s, want %s", c.ran, got, c.abstains)
			}
		})
	}
}
