package conch

import (
	"context"
	"errors"
	"log"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/lab/loopback"
)

type writerFunc func(line string)

func (f writerFunc) Write(p []byte) (int, error) {
	f(string(p))
	return len(p), nil
}

// A program without a Logger learns why its peer cannot join.
func TestJoinDoesNotWaitInSilence(t *testing.T) {
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var logged string
	defer log.SetOutput(log.Writer())
	log.SetOutput(writerFunc(func(line string) {
		logged = line
		cancel()
	}))

	invitation := invite.New(addrs, algo.Key{1}, true, time.Now())
	_, err = Join(ctx, Config{Name: "a", Dir: t.TempDir(), Invitation: invitation.Encode()})
	if !errors.Is(err, context.Canceled) || !strings.Contains(logged, "cannot join yet") || !strings.Contains(logged, addrs[0]) {
		t.Errorf("Join returned %v, and logged %q", err, logged)
	}
}
