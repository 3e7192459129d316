package apitest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// jobCommand is one of an operator's commands about a job.
type jobCommand string

const (
	pauseEndless jobCommand = "pause"
	pauseAnHour  jobCommand = "pause-for"
	pauseNoWait  jobCommand = "pause-no-wait"
	resume       jobCommand = "resume"
)

// give starts the command, and lets it run for half a second.
func (c jobCommand) give(ctx context.Context, k editor, job string, r conch.Request) <-chan error {
	done := make(chan error, 1)
	go func() {
		var err error
		switch c {
		case pauseEndless:
			_, err = k.PauseJob(ctx, job, 0, 0, r)
		case pauseAnHour:
			_, err = k.PauseJob(ctx, job, 0, time.Hour, r)
		case pauseNoWait:
			_, err = k.StorePause(ctx, job, conch.Pausing{}, r)
		case resume:
			_, err = k.ResumeJob(ctx, job, 0, r)
		}
		done <- err
	}()
	<-time.After(time.Second / 2)
	return done
}

func because(reason string) conch.Request { return conch.Request{By: "alice", Reason: reason} }

// wantPause demands a pause with this reason, or none if the reason is empty.
func wantPause(t *testing.T, k editor, job, reason string) {
	t.Helper()
	h, err := k.History(t.Context(), job)
	got := ""
	if h.Job != nil && h.Job.Pause != nil {
		got = h.Job.Pause.Reason
	}
	if err != nil || got != reason {
		t.Errorf("%s has the pause %q, want %q: %v", job, got, reason, err)
	}
}

func noErrors(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// beginRun begins a run of a job under one kind of hold.
func beginRun(t *testing.T, at conch.Locks, job string, kind holdkind.Kind) (end func()) {
	h := holdOf(t, kind.Mutex(t, at, job), conch.Once("1"))
	return func() {
		noErrors(t, h.Complete(t.Context()), h.Unlock())
		kind.Release(t, at, job)
	}
}

// Of two commands, the later one decides, whenever the run ends. The run is at b, so a command that
// waits there gets its turn after one that waits at another peer.
func TestLastCommandStands(t *testing.T) {
	t.Parallel()
	commands := []jobCommand{pauseEndless, pauseAnHour, pauseNoWait, resume}
	holdkind.Each(t, func(t *testing.T, kind holdkind.Kind) {
		for _, peers := range []string{"ba", "ab", "aa"} {
			t.Run(peers, func(t *testing.T) {
				if peers != "ba" {
					longtest.Skip(t)
				}
				synctest.Test(t, func(t *testing.T) {
					c := kind.Cluster(t, 3)
					at := [2]editor{c.Client(peers[:1]), c.Peer(peers[1:])}
					for _, first := range commands {
						for _, second := range commands {
							for during := range 3 {
								giveTwo(t, c.Peer("b"), kind, at, [2]jobCommand{first, second}, during)
							}
						}
					}
				})
			})
		}
	})
}

// giveTwo gives two commands about a paused job, of which the first few come during its run.
func giveTwo(t *testing.T, runner *conch.Peer, kind holdkind.Kind, at [2]editor, commands [2]jobCommand, during int) {
	job := fmt.Sprintf("%s/%s/%d", commands[0], commands[1], during)
	end := beginRun(t, runner, job, kind)
	noErrors(t, <-pauseNoWait.give(t.Context(), runner, job, because("old")))
	var done [2]<-chan error
	for i, c := range commands {
		if i == during {
			end()
		}
		done[i] = c.give(t.Context(), at[i], job, because(fmt.Sprint("command ", i)))
		waits := i < during && c != pauseNoWait && (c != resume || kind == holdkind.Plain)
		if waits != (len(done[i]) == 0) {
			t.Errorf("%s: command %d should wait: %t", job, i, waits)
		}
	}
	if during == 2 {
		end()
	}
	noErrors(t, <-done[1])
	resumeWaits := commands[0] == resume && commands[1] != resume && kind == holdkind.Plain
	switch err := <-done[0]; {
	case resumeWaits && during == 1 && errors.Is(err, conch.ErrPaused): // The pause got its turn first.
	case resumeWaits && during == 2:
		if !errors.Is(err, conch.ErrPaused) {
			t.Errorf("%s: the overtaken resume returned %v", job, err)
		}
	case err != nil:
		t.Errorf("%s: %v", job, err)
	}
	if commands[1] == resume {
		wantPause(t, runner, job, "")
	} else {
		wantPause(t, runner, job, "command 1")
	}
}

// A resume leaves a later pause alone, even if that repeats the old one, and a long lease comes next.
func TestResumeLeavesRepeatedPause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.NewInvited(t, 3)
		k, end := c.Peer("a"), beginRun(t, c.Peer("b"), "job", holdkind.Plain)
		next := make(chan error)
		go func() { next <- c.Peer("c").Mutex("job").Reservation("the pipeline").Acquire(t.Context(), time.Hour) }()
		noErrors(t, <-pauseNoWait.give(t.Context(), k, "job", because("repairs")))
		resumed := resume.give(t.Context(), k, "job", operator)
		noErrors(t, <-pauseNoWait.give(t.Context(), k, "job", because("repairs")))
		end()
		began := time.Now()
		if noErrors(t, <-next); !errors.Is(<-resumed, conch.ErrPaused) || time.Since(began) > time.Minute {
			t.Error("the resume was not told at once that the pause stands")
		}
		wantPause(t, k, "job", "repairs")
	})
}

// A pause that could not reach the holder is stored late: in its turn, or through the next holder. It is
// still the earlier command.
func TestLatePauseIsNotLater(t *testing.T) {
	t.Parallel()
	for _, holder := range []string{"shared", "silent", "shared, then exclusive"} {
		for second, want := range map[jobCommand]string{resume: "", pauseAnHour: "second"} {
			t.Run(holder+"/"+string(second), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := threeVoters(t)
					k, end := c.Peer("a"), func() error { return nil }
					noErrors(t, <-pauseNoWait.give(t.Context(), k, "job", because("old")))
					if holder == "silent" {
						holdOf(t, c.Peer("d").Mutex("job"))
						c.Crash("d")
					} else {
						h, err := c.Peer("d").RWMutex("job").RLock(t.Context())
						noErrors(t, err)
						end = h.Unlock
					}
					if holder == "shared, then exclusive" {
						go func() {
							defer holdOf(t, c.Peer("b").Mutex("job")).Unlock()
							<-time.After(5 * time.Second)
						}()
						<-time.After(time.Second)
					}
					first := pauseEndless.give(t.Context(), k, "job", because("first"))
					last := second.give(t.Context(), k, "job", because("second"))
					noErrors(t, end(), <-first, <-last)
					wantPause(t, k, "job", want)
				})
			})
		}
	}
}

// A short pause that has waited for a reader does not replace a later one through the next holder.
func TestLatePauseLeavesLaterPause(t *testing.T) {
	withEditors(t, func(t *testing.T, c *conchtest.Cluster, k editor) {
		reader, err := c.Peer("c").RWMutex("job").RLock(t.Context())
		noErrors(t, err)
		next := make(chan *conch.Hold)
		go func() { next <- holdOf(t, c.Peer("b").Mutex("job")) }()
		<-time.After(time.Second)
		first := pauseAnHour.give(t.Context(), k, "job", because("first"))
		noErrors(t, reader.Unlock())
		h := <-next
		_, err = k.PauseJob(t.Context(), "job", h.Token(), 0, because("second"))
		<-time.After(3 * time.Second)
		noErrors(t, err, h.Unlock(), <-first)
		wantPause(t, k, "job", "second")
	})
}

// The length of a pause counts from the end of its wait, even if another run has begun since it expired.
func TestPauseOutlastsItsWait(t *testing.T) {
	withEditors(t, func(t *testing.T, c *conchtest.Cluster, k editor) {
		end := beginRun(t, c.Peer("b"), "job", holdkind.Plain)
		done := make(chan error)
		go func() { done <- c.Peer("c").Mutex("job").Do(t.Context(), succeed, conch.Once("2")) }()
		<-time.After(time.Second)
		go func() {
			_, err := k.PauseJob(t.Context(), "job", 0, 2*time.Second, because("repairs"))
			done <- err
		}()
		<-time.After(5 * time.Second)
		end()
		noErrors(t, <-done, <-done)
		wantPause(t, k, "job", "repairs")
	})
}

// A command at a peer that is cut off cannot see a later pause being stored, and that pause cannot see it.
func TestCutOffCommandLeavesLaterPause(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		for _, first := range []jobCommand{resume, pauseAnHour} {
			for _, second := range []jobCommand{pauseEndless, pauseNoWait} {
				job := string(first + "/" + second)
				end := beginRun(t, c.Peer("b"), job, kind)
				c.Cut("c")
				early := first.give(t.Context(), c.Peer("c"), job, because("first"))
				<-time.After(3 * time.Second)
				late := second.give(t.Context(), c.Peer("b"), job, because("second"))
				<-time.After(3 * time.Second)
				c.Heal("c")
				<-time.After(10 * time.Second)
				end()
				if err := errors.Join(<-early, <-late); errors.Is(err, conch.ErrPaused) != (first == resume) {
					t.Errorf("%s: %v", job, err)
				}
				wantPause(t, c.Peer("a"), job, "second")
			}
		}
	})
}

// A silent peer may have an earlier resume waiting, so the pause is stored again.
func TestPauseInDoubtStands(t *testing.T) {
	withEditors(t, func(t *testing.T, c *conchtest.Cluster, k editor) {
		h := holdOf(t, c.Peer("b").Mutex("job"))
		c.Cut("c")
		paused := pauseEndless.give(t.Context(), k, "job", because("repairs"))
		<-time.After(3 * time.Second)
		_, err := k.ResumeJob(t.Context(), "job", h.Token(), operator)
		noErrors(t, err, h.Unlock(), <-paused)
		wantPause(t, k, "job", "repairs")
	})
}
