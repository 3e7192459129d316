package conchgocron_test

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/google/uuid"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/adapters/conchgocron"
)

// gocron unlocks in a deferred call, which also runs while a panic ends the program.
func TestLockerRecordsPanicAsFailure(t *testing.T) {
	t.Parallel()
	for name, job := range map[string]func(){
		"panic":         func() { panic("the job has a bug") },
		"runtime error": func() { var none []int; _ = none[len(none)] },
		"Goexit":        runtime.Goexit,
	} {
		synctest.Test(t, func(t *testing.T) {
			peer := local(t)
			locker := conchgocron.NewLocker(peer, year)
			go func() {
				defer func() { _ = recover() }()
				lock, err := locker.Lock(t.Context(), "report")
				if err != nil {
					t.Error(err)
					return
				}
				defer func() { _ = lock.Unlock(t.Context()) }()
				job()
			}()
			time.Sleep(time.Minute)
			list, err := peer.Jobs(t.Context(), "")
			if err != nil || len(list.Jobs) != 1 || !list.Jobs[0].Failing || list.Jobs[0].Success != nil {
				t.Errorf("after a %s: %+v, %v", name, list.Jobs, err)
			}
		})
	}
}

// A Task is done only if its function has run and returned nil.
func TestTaskThatHasNotFinishedRunsElsewhere(t *testing.T) {
	t.Parallel()
	for name, listener := range map[string]gocron.EventListener{
		"recovered panic": gocron.AfterJobRunsWithPanic(func(uuid.UUID, string, any) {}),
		"skipped":         gocron.BeforeJobRunsSkipIfBeforeFuncErrors(func(uuid.UUID, string) error { return errors.New("not here") }),
	} {
		synctest.Test(t, func(t *testing.T) {
			mutex := local(t).Mutex("report").With(conch.Once("today"))
			first, err := gocron.NewScheduler()
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = first.Shutdown() }()
			broken := conchgocron.Task(mutex, func(context.Context, conch.Token) error { panic("the job has a bug") })
			if _, err := first.NewJob(now(), broken, gocron.WithEventListeners(listener)); err != nil {
				t.Fatal(err)
			}
			first.Start()
			time.Sleep(time.Minute)
			ran := make(chan bool, 1)
			start(t, now(), conchgocron.Task(mutex, func(context.Context, conch.Token) error { ran <- true; return nil }))
			if time.Sleep(time.Minute); len(ran) != 1 {
				t.Errorf("%s: the second scheduler does not run the job", name)
			}
		})
	}
}
