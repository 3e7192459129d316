package holdlog

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/view"
)

// Every later release must read these files. They have the fields and events that 0.16 has added to format 1.
func TestFormat1WithChecksums(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.must(os.CopyFS(string(m.Dir), os.DirFS("testdata/format1-0.16")))
		m.start()
		want := `app 11 leader one web1 [a] 02:10:00 02:20:00 lost: its program is silent
sync 12 lock two web2 [a] 03:55:00 03:55:05 released
The history of a begins at 1999-12-31 03:00:00 UTC, when it founded or joined the cluster.`
		if got := m.history(view.HoldsQuery{}); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}

		answer, err := m.log.Read(m.t.Context(), view.HoldsQuery{Leaders: true})
		m.must(err)
		if len(answer.Entries) != 1 || answer.Entries[0].Asked.Format(time.TimeOnly) != "02:05:00" {
			t.Errorf("the leaders are %+v", answer.Entries)
		}
		m.admits("app", time.Date(1999, 12, 31, 3, 15, 0, 0, time.UTC))
	})
}

func TestAdditionsOfALaterReleaseAreNoDamage(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.start()
		body := []byte(`{"ts":"2000-01-01T00:01:00Z","event":"new","run":9,"colour":"red"`)
		m.must(m.Dir.Append(File, slices.Concat(body, []byte(beforeSum), appendSum(nil, body), []byte(afterSum+"\n"))))
		m.says("!damaged")
	})
}

// Whichever byte is damaged, the files stay, and each hold is listed unless the answer speaks of damage.
func TestEachDamagedByteIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := &memory{texts: make(map[string][]byte)}
		cfg := Config{Files: files, Now: time.Now, Clock: steadyClock(), Owner: Owner{Peer: "a", Cluster: "shop", ID: 42}, Run: 1}
		log := Open(cfg)
		log.Add(Entry{At: time.Now(), Since: time.Now(), Event: Lost, Lock: "app", Token: 7, Kind: "lock"})
		log.Close(true)
		whole := files.texts[File]
		cfg.Run++

		for i := range whole {
			damaged := slices.Clone(whole)
			damaged[i] ^= 2
			cfg.Files = &memory{texts: map[string][]byte{File: damaged}}
			log := Open(cfg)
			answer, err := log.Read(t.Context(), view.HoldsQuery{Lock: "app"})
			log.Close(true)

			isReported := slices.ContainsFunc(answer.Gaps, func(g view.Gap) bool { return strings.Contains(g.Reason, "damaged") })
			after, _ := cfg.Files.Read(File)
			if err != nil || !isReported || !bytes.HasPrefix(after, damaged) {
				t.Fatalf("got %+v, %v for\n%s\nwhich has become\n%s", answer, err, damaged, after)
			}
		}
	})
}

func TestDamageInLinesWithoutAChecksum(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{`{"ts"`, `X"ts"`, "before 1999-12-31 02:00:00: a line of its history is damaged"},
		{`"cluster":"shop"`, `"cluster":"shoq"`, "!damaged"},
		{`"lock":"report"`, `"lick":"report"`, "before 1999-12-31 02:45:00: a line of its history is damaged"},
		{`"event":"dropped"`, `"event":"dripped"`, "before 1999-12-31 02:50:00: a line of its history is damaged"},
	} {
		onMachine(t, func(m *machine) {
			m.must(os.CopyFS(string(m.Dir), os.DirFS("testdata/format1")))
			text, _ := m.Read(File)
			m.must(os.WriteFile(m.path(File), bytes.Replace(text, []byte(c.old), []byte(c.new), 1), 0o600))
			m.start()
			m.says(c.want, "forced: by ann: it hangs", "its history begins then", "!it has deleted")
		})
	}
}

func TestClockThatIsSetDuringARun(t *testing.T) {
	for _, wrong := range []time.Duration{-72 * time.Hour, 72 * time.Hour} {
		onMachine(t, func(m *machine) {
			m.wrong.Store(int64(wrong))
			m.start()
			at := time.Now()
			m.add("app", true)
			time.Sleep(time.Hour)
			m.wrong.Store(0)
			m.log.CheckClock()
			time.Sleep(time.Hour)
			m.restart()

			if got := m.history(view.HoldsQuery{Since: at, Until: at}); !strings.Contains(got, "by 72h0m0s, so its holds may be listed") {
				t.Errorf("with a clock that was off by %s, got\n%s", wrong, got)
			}
			// No other question is in doubt.
			m.says("app 1", "!clock")
			if got := m.history(view.HoldsQuery{Lock: "other", Since: at, Until: at}); strings.Contains(got, "clock") {
				t.Errorf("for another lock, got\n%s", got)
			}
		})
	}
}

func TestClockThatIsSetBetweenRuns(t *testing.T) {
	for _, wrong := range []time.Duration{-72 * time.Hour, 72 * time.Hour} {
		onMachine(t, func(m *machine) {
			restartWith := func(wrong time.Duration) {
				m.log.Close(true)
				m.wrong.Store(int64(wrong))
				m.start()
			}
			m.start()
			restartWith(wrong)
			at := time.Now()
			m.add("app", true)
			restartWith(wrong)
			restartWith(0)

			m.admits("app", at)
			if got := m.history(view.HoldsQuery{Since: time.Now()}); strings.Contains(got, "clock") {
				t.Errorf("for the present, got\n%s", got)
			}
		})
	}
}

func TestReservationThatBeganAndEndedByWrongClocks(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.wrong.Store(int64(-72 * time.Hour))
		m.start()
		at := time.Now().Add(-time.Second)
		m.log.Add(Entry{At: m.now(), Since: at.Add(72 * time.Hour), Event: Released, Lock: "app", Token: 1, Kind: Reservation})
		m.wrong.Store(0)
		m.admits("app", at)
	})
}

func TestReservationsThatEndElsewhereCrowdOutNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 0)
		defer w.close()
		a, b := w.peers[0], w.peers[1]
		for i := range 3 * maxEntries / 2 {
			e := Entry{At: time.Now(), Since: time.Now(), Event: Held, Lock: "order", Token: uint64(i + 1), Kind: Reservation, Routine: true}
			a.log.Add(e)
			time.Sleep(time.Second)
			e.At, e.Event = time.Now(), Released
			b.log.Add(e)
			time.Sleep(time.Second)
		}
		at := time.Now()
		a.log.Add(Entry{At: at, Since: at, Event: Released, Lock: "report", Token: 1, Kind: "lock"})
		for i := range 10 { // These push the ends of the oldest reservations out of b's answer.
			b.log.Add(Entry{At: at.Add(time.Second), Since: at.Add(time.Second), Event: Released, Lock: "other", Token: uint64(i + 1), Kind: "lock"})
		}
		time.Sleep(time.Minute)

		if past := w.ask(view.HoldsQuery{Since: at, Until: at}); len(past.Holds) != 1 || past.Holds[0].Lock != "report" || len(past.Gaps) > 0 {
			t.Errorf("got %d holds, with the gaps %+v", len(past.Holds), past.Gaps)
		}
		for _, h := range w.ask(view.HoldsQuery{}).Holds {
			if h.Outcome != view.OutcomeReleased {
				t.Fatalf("got %+v", h)
			}
		}
	})
}

func TestCrashLoopLeavesFewGaps(t *testing.T) {
	for pause, want := range map[time.Duration]int{time.Second: 1, time.Hour: maxGaps} {
		onMachine(t, func(m *machine) {
			m.start()
			first := time.Now()
			for range 2 * maxGaps {
				m.add("x", false)
				m.log.Close(false)
				m.cfg.Run++
				m.log = Open(m.cfg)
				time.Sleep(pause)
			}
			if got := strings.Count(m.history(view.HoldsQuery{}), "it died in that time"); got != want {
				t.Errorf("crashes that are %s apart leave %d gaps, want %d", pause, got, want)
			}
			m.admits("x", first)
		})
	}
}

func TestBusyPeerDoesNotBlameItsDisk(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.start()
		for range maxReaders {
			m.log.readers <- struct{}{}
		}
		m.add("written", false)
		synctest.Wait()
		if text, _ := m.Read(File); !bytes.Contains(text, []byte("written")) {
			t.Error("the questions keep the writer from the disk")
		}

		if _, err := m.log.Read(m.t.Context(), view.HoldsQuery{}); !errors.Is(err, errBusy) {
			t.Errorf("another peer gets %v", err)
		}
		c := Cluster{
			Self: "a", Log: m.log, Peers: func() []Peer { return nil },
			Look: func(context.Context, string) (view.View, error) { return view.View{}, nil },
		}
		if _, err := c.Holds(m.t.Context(), view.HoldsQuery{}, func(string) bool { return true }); !errors.Is(err, fault.ErrOverloaded) {
			t.Errorf("a client gets %v", err)
		}
	})
}

func TestCrowdBlamesOnlyADiskThatHangsForLong(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.hung = make(chan struct{})
		defer close(m.hung)
		m.start()

		for _, want := range []error{errBusy, errHangs} {
			var all sync.WaitGroup
			for range 3 * maxReaders {
				all.Go(func() {
					if _, err := m.log.Read(m.t.Context(), view.HoldsQuery{}); !errors.Is(err, want) {
						t.Errorf("got %v, want %v", err, want)
					}
				})
				time.Sleep(time.Millisecond)
			}
			all.Wait()
			time.Sleep(crowdedHangTime)
		}
	})
}
