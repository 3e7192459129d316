package conch_test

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
		cfg.Peers[string(v)] = virtual.Peers(5)[string(v)]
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
		s.down("a")
		if err := os.Remove(filepath.Join(s.dir, "a", "state.db")); err != nil {
			t.Fatal(err)
		}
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
