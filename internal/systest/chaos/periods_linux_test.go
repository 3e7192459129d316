package chaos

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/conchlock/conch"
)

const (
	// period is how long each job has that is to be done once.
	period = 200 * time.Millisecond
	// beyondMemory is longer than the hundred periods that a lock lists.
	beyondMemory = 120 * period
	// periodsFile has what became of the jobs, as jobEvents.
	periodsFile = "periods"
)

// jobKinds are the faults of a run that is about jobs.
var jobKinds = []kind{
	{name: "fill all disks", all: true, disks: true, least: 4 * ttl, strike: fillAll, heal: emptyAll},
	{name: "cut another off for longer than a lock remembers", cuts: true, least: beyondMemory, strike: cutOff(true, true), heal: healCuts},
	{name: "kill all", all: true, strike: killAll, heal: startVictims},
	{name: "stop another", strike: stopVictims, heal: resumeVictims},
	{name: "kill another", strike: killVictims, heal: startVictims},
}

func fillAll(_ context.Context, a *arena, r *round) error {
	r.victims = nil
	for v := range a.peers {
		r.victims = append(r.victims, v)
	}
	return each(r, func(v int) error { return a.ground.fill(a.peers[v].name) })
}

func emptyAll(ctx context.Context, a *arena, r *round) error {
	return each(r, func(v int) error { return roomAgain(ctx, a, &round{victims: []int{v}}) })
}

// jobEvent is something that a call for a period has done, or was told.
type jobEvent struct {
	What   string // "warned", "worked", or how the call ended: "recorded", "skipped" or "error"
	Key    string
	Token  conch.Token // It is 0 unless the job has run.
	Warned bool
	Text   string
}

// doPeriods comes for a job in each period. With a backlog, it does not wait for the call before,
// as cron does not.
func doPeriods(ctx context.Context, peer *conch.Peer, dir string, backlog bool) error {
	file, err := os.OpenFile(filepath.Join(dir, periodsFile), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer file.Close()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	note := func(e jobEvent) {
		if err := json.NewEncoder(file).Encode(e); err != nil {
			stop(err)
		}
	}
	var calls sync.WaitGroup
	for pause(ctx, time.Until(time.Now().Truncate(period).Add(period))) {
		// Real periods last a second at least, so these are named like seconds of the past.
		key, err := conch.Period(time.Unix(time.Now().UnixNano()/int64(period)%1e9, 0), time.Second, 0)
		if err != nil {
			stop(err)
		}
		if calls.Go(func() { doPeriod(ctx, peer, key, note) }); !backlog {
			calls.Wait()
		}
	}
	calls.Wait()
	if err, ok := errors.AsType[*os.PathError](context.Cause(ctx)); ok {
		return err
	}
	return nil
}

func doPeriod(ctx context.Context, peer *conch.Peer, key string, note func(jobEvent)) {
	e := jobEvent{What: "recorded", Key: key}
	err := peer.Mutex("periods").Do(ctx, func(ctx context.Context, token conch.Token) error {
		if e.Token = token; pause(ctx, works) {
			note(jobEvent{What: "worked", Key: key, Token: token})
		}
		return nil
	}, conch.Once(key), conch.WithAttempts(conch.MaxAttempts), conch.WithWarnings(func(text string) {
		e.Warned = true
		note(jobEvent{What: "warned", Key: key, Text: text})
	}))
	if errors.Is(err, conch.ErrDone) {
		e.What = "skipped"
	} else if err != nil {
		e.What, e.Text = "error", err.Error()
	}
	note(e)
}

// useUpPages leaves notes while the peer's disk is full, until one is refused. The file of the state
// has free pages, so jobs would not notice a full disk otherwise.
func useUpPages(ctx context.Context, peer *conch.Peer, disk string) {
	full := func() bool { _, err := os.Stat(filepath.Join(disk, "full")); return err == nil }
	set := func(n, size int) error {
		return peer.Mutex(fmt.Sprint("ballast-", n)).DoHold(ctx, func(ctx context.Context, h *conch.Hold) error {
			return h.SetNote(ctx, make([]byte, size))
		})
	}
	for pause(ctx, period) {
		n := 0
		for ok := true; ok && full(); n++ {
			ok = set(n, conch.MaxNote) == nil
		}
		for full() && ctx.Err() == nil {
			pause(ctx, period)
		}
		for i := range n {
			_ = set(i, 0) // A note that stays only takes some room.
		}
	}
}

// judgePeriods wants no job to have run twice, or not at all, in silence.
func (a *arena) judgePeriods() {
	text, err := os.ReadFile(filepath.Join(a.dir, periodsFile))
	if err != nil {
		a.t.Error(err)
		return
	}
	byKey, count := make(map[string][]jobEvent), make(map[string]int)
	var warnings strings.Builder
	for line := range bytes.Lines(text) {
		var e jobEvent
		if err := json.Unmarshal(line, &e); err != nil {
			a.t.Fatalf("%s: %q: %v", periodsFile, line, err)
		}
		byKey[e.Key] = append(byKey[e.Key], e)
		switch count[e.What]++; {
		case strings.Contains(e.Text, "left no result"):
			warnings.WriteString(e.Text)
		case strings.Contains(e.Text, "is older than"):
			count["too old"]++
		case strings.Contains(e.Text, "cannot be kept"), strings.Contains(e.Text, "is not known"):
			count["refused"]++
		}
	}
	wrong := complaints{a: a}
	for key, events := range byKey {
		if fault := judgePeriod(events, strings.Contains(warnings.String(), key)); fault != "" {
			wrong.add("period %s %s: %+v", key, fault, events)
		}
	}
	wrong.end()
	if a.t.Logf("calls for %d periods: %v", len(byKey), count); count["recorded"] == 0 {
		a.t.Error("no period was done")
	}
}

// judgePeriod returns what is wrong with the events of one period. Somebody may have been warned
// that a run of it has left no result.
func judgePeriod(events []jobEvent, warned bool) (fault string) {
	var last conch.Token
	ends := make(map[conch.Token]string)
	for _, e := range events {
		if e.What == "worked" {
			last = max(last, e.Token)
		} else if e.Token != 0 {
			ends[e.Token] = e.What
		}
	}
	for _, e := range events {
		switch repeated := e.Token < last; {
		case e.What == "recorded" && repeated:
			return "ran again after its success was recorded"
		case e.What == "worked" && repeated && ends[e.Token] != "error" && !warned:
			return "ran twice in silence"
		case e.What == "skipped" && last == 0 && !e.Warned:
			return "was skipped in silence, and never ran"
		}
	}
	return ""
}
