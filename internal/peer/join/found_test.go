package join_test

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/holdlog"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/statedir"
	"github.com/conchlock/conch/internal/virtual"
)

func foundingFile(hosts ...string) string { return must(invite.NewCluster(hosts, time.Now())).Encode() }

// wantWaiting starts machines that must not get into any cluster, and returns the error of the first.
func (w *world) wantWaiting(file string, names ...string) string {
	w.t.Helper()
	errs := make([]error, len(names))
	var starts sync.WaitGroup
	for i, name := range names {
		starts.Go(func() { _, errs[i] = w.tryFor(10*time.Second, conch.Config{Name: name, Invitation: file}) })
	}
	starts.Wait()
	for i, err := range errs {
		if !errors.Is(err, context.DeadlineExceeded) {
			w.t.Fatalf("%s does not wait: %v", names[i], err)
		}
	}
	return errs[0].Error()
}

func TestFoundingFile(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		file := foundingFile("a.invalid", "b.invalid", "c.invalid")
		if why := w.wantWaiting(file, "a", "b"); !strings.Contains(why, "c.invalid:7400") || !strings.Contains(why, "at the same time") {
			t.Errorf("a waits because: %s", why)
		}
		w.start(file, "c", "b", "a", "unlisted")
		w.awaitVoters("unlisted", "[a b c]")
		cluster := w.config("a").Cluster

		// The first host loses its disk on the first day, and again a year later.
		for _, pause := range []time.Duration{0, 365 * 24 * time.Hour} {
			w.stop("unlisted", "a", "b", "c") // A running spare would get a vote.
			w.Wipe("a")
			w.pass(pause)
			w.wantWaiting(file, "a")
			w.start(file, "a", "b", "c")
			w.awaitVoters("a", "[a b c]")
			if w.config("a").Cluster != cluster {
				t.Fatal("there is a second cluster")
			}
		}
	})
}

func TestFoundingHostsWarnOnlyOfALongWait(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const warning = "cannot join yet"
		file := foundingFile("a.invalid", "b.invalid", "c.invalid")
		w.wantWaiting(file, "a", "b")
		w.start(file, "a", "b", "c")
		w.awaitVoters("a", "[a b c]")
		if log := w.log.String(); strings.Contains(log, warning) || strings.Contains(log, "a change of the cluster") {
			t.Fatal("a correct first start has warned")
		}
		w.start(file, "spare")
		await(t, "a warning of the spare", func() bool { return strings.Contains(w.log.String(), "spare joins") })
		_, err := w.tryFor(2*time.Minute, conch.Config{Name: "d", Invitation: foundingFile("d.invalid", "e.invalid")})
		if log := w.log.String(); err == nil || strings.Count(log, warning) != 1 || !strings.Contains(log, "e.invalid") {
			t.Errorf("want one warning that names the missing host; the error is %v", err)
		}
	})
}

func TestOldFileFoundsNothing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		file := foundingFile("a.invalid", "b.invalid")
		w.pass(24 * time.Hour)
		for _, hosts := range [][]string{{"a", "b"}, {"b", "a"}, {"b"}} {
			if why := w.wantWaiting(file, hosts...); !strings.Contains(why, "only within a day") {
				t.Errorf("the first of %s gives up because: %s", hosts, why)
			}
		}
		if !strings.Contains(w.log.String(), "only within a day") {
			t.Error("the log lacks the reason")
		}
	})
}

func TestHostWithAnotherFileIsNotEmpty(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var other sync.WaitGroup
		other.Go(func() { w.wantWaiting(foundingFile("a.invalid", "b.invalid"), "b") })
		w.wantWaiting(foundingFile("a.invalid", "b.invalid"), "a")
		other.Wait()
	})
}

func TestOneMachineDoesNotAnswerForAnother(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.Alias("b.example:7400", "a")
		if why := w.wantWaiting(foundingFile("a.invalid", "b.example"), "a"); !strings.Contains(why, "same machine") {
			t.Errorf("a waits because: %s", why)
		}
	})
}

func TestHostsFindTheirEntries(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.Alias("first.example:7400", "a")
		time.AfterFunc(20*time.Second, func() { w.Alias("b.late.example:7400", "b") })
		w.start(foundingFile("first.example", "b.late.example"), "a", "b")
		if m := w.config("b").Members; m[0].Addr != "first.example:7400" || m[1].Addr != "b.late.example:7400" || !m[0].Votes {
			t.Errorf("the members are %v", m)
		}
	})
}

func TestRepeatedInit(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.found("a")
		w.stop("a")
		before := w.config("a")
		if again := must(w.Init(t.Context(), conch.Config{Name: "a"})); again != "" {
			t.Error("a member has founded another cluster")
		}
		if w.start("", "a"); w.config("a").Cluster != before.Cluster {
			t.Error("the cluster has changed")
		}
	})
}

// callLikeAPeer dials a machine every two seconds, as the peers of an earlier cluster do.
func (w *world) callLikeAPeer(name string) (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var calls sync.WaitGroup
	calls.Go(func() {
		for tick := time.Tick(2 * time.Second); ctx.Err() == nil; <-tick {
			if conn, err := w.Dial(ctx, "old", virtual.Addr(name)); err == nil {
				_, _ = conn.Write([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"))
				_ = conn.Close()
			}
		}
	})
	return func() {
		cancel()
		calls.Wait()
	}
}

func TestNoFoundingWhileOldPeersCall(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		stop := w.callLikeAPeer("a")
		defer stop()
		_, err := w.Init(t.Context(), conch.Config{Name: "a"})
		wantRefusal(t, err, "Listen", "old.invalid", "second cluster")
		file := foundingFile("a.invalid", "b.invalid")
		w.wantWaiting(file, "a", "b")
		stop()
		w.start(file, "a", "b")
	})
}

// If any host could found the cluster, two of them could do so at the same moment.
func TestOnlyTheFirstHostFounds(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		stop := w.callLikeAPeer("a") // The calls keep a from founding.
		defer stop()
		if why := w.wantWaiting(foundingFile("a.invalid", "b.invalid"), "b", "a"); !strings.Contains(why, "a.invalid:7400 has not founded") {
			t.Errorf("b waits because: %s", why)
		}
	})
}

// The peers of an earlier cluster may have run for the first two seconds of Init without calling.
func TestFounderOutwaitsEarlierLeases(t *testing.T) {
	for ttl, within := range map[time.Duration]time.Duration{2 * time.Second: 6 * time.Second, conch.DefaultTTL: 8 * time.Second, time.Minute: 65 * time.Second} {
		inWorld(t, func(t *testing.T, w *world) {
			began := time.Now()
			must(w.Init(t.Context(), conch.Config{Name: "a", TTL: ttl, ClientAddr: ":7420"}))
			w.start("", "a")
			if started := time.Since(began); started > 8*time.Second {
				t.Errorf("with a TTL of %s, the peer starts after %s", ttl, started)
			}
			must(0, must(w.peers["a"].Mutex("x").Lock(t.Context())).Unlock())
			locked := time.Since(began)
			w.invite("a", conch.Invite{})
			if invited := time.Since(began); locked < ttl+2*time.Second || invited > within+time.Second {
				t.Errorf("with a TTL of %s, the first lock takes %s, and the first invitation %s", ttl, locked, invited)
			}
		})
	}
}

func filesIn(dir string) map[string]string {
	files := make(map[string]string)
	for _, e := range must(os.ReadDir(dir)) {
		files[e.Name()] = string(must(os.ReadFile(filepath.Join(dir, e.Name()))))
	}
	return files
}

func TestDirectory(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		dir := filepath.Join(t.TempDir(), "new")
		keys, cfg := filepath.Join(dir, join.File), conch.Config{Name: "d", Dir: dir, Invitation: w.invite("a", conch.Invite{Reusable: true})}
		restart := func() error {
			w.stop("d")
			_, err := w.try(conch.Config{Name: "d", Dir: dir})
			return err
		}
		must(w.try(cfg))
		if info := must(join.Inspect(dir)); info.State != join.Joined || info.Addr != virtual.Addr("d") || info.CA != w.config("a").CA {
			t.Errorf("got %+v", info)
		}
		if mode := must(os.Stat(keys)).Mode(); mode != 0o600 && os.PathSeparator == '/' {
			t.Errorf("the keys have mode %v", mode)
		}
		must(0, join.Reuse(must(statedir.Inspect(dir)), func() error { // It leaves a member's directory alone.
			_, err := os.Stat(keys)
			return err
		}))

		saved := must(os.ReadFile(keys))
		must(0, os.WriteFile(keys, saved[:len(saved)-20], 0o600))
		wantRefusal(t, restart(), "Dir", "damaged")
		must(0, os.Remove(keys))
		_, err := w.try(conch.Config{Name: "d", Dir: dir, Managed: true, Peers: conch.Peers{"d": virtual.Addr("d")}})
		wantRefusal(t, err, "Dir", "by invitation") // It would run without TLS.
		must(0, os.WriteFile(keys, saved, 0o600))
		must(0, restart())

		old, _ := w.config("a").Member("d")
		w.stop("d") // Windows removes no open file.
		must(0, os.Remove(filepath.Join(dir, state.File)))
		wantRefusal(t, restart(), "Invitation", "join again")
		if d, _ := configOf(must(w.try(cfg))).Member("d"); d.Key == old.Key {
			t.Error("a member that has lost its state keeps its key")
		}

		w.awaitVoters("d", "[a b c]")
		must(w.peers["d"].Leave(t.Context(), by()))
		wantRemoved(t, w.peers["d"])
		w.stop("d")
		rejoin := func(cfg conch.Config) error {
			return join.Reuse(must(statedir.Inspect(dir)), func() error {
				_, err := w.try(cfg)
				return err
			})
		}
		spent := cfg
		spent.Invitation = w.invite("a", conch.Invite{})
		w.start(spent.Invitation, "e")
		before := filesIn(dir)
		wantRefusal(t, rejoin(spent), "Invitation", "has been used")
		if !maps.Equal(filesIn(dir), before) {
			t.Error("a refused invitation has changed the directory")
		}
		must(0, rejoin(cfg))
		files := filesIn(dir)
		maps.DeleteFunc(files, func(name, _ string) bool { return strings.HasPrefix(name, holdlog.File) }) // Leaving has deleted them.
		if len(files) != len(before) {
			t.Errorf("the directory has %v", slices.Sorted(maps.Keys(files)))
		}
	})
}

// The fixture is the directory of a founder, as the first release with invitations has written it.
func TestFormat1(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		dir := t.TempDir()
		must(0, os.CopyFS(dir, os.DirFS("testdata/format-1")))
		lock(t, must(w.try(conch.Config{Name: "a", Dir: dir})))
		w.start(string(must(os.ReadFile(filepath.Join(dir, "invitation")))), "b")
	})
}
