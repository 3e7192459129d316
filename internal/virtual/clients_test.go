package virtual

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestDelayedKeepsTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world, delays := NewWorld(), make(chan time.Duration, 2)
		delays <- time.Minute
		delays <- time.Second
		world.DelayClients(func(string) time.Duration { return <-delays })
		near, peer := net.Pipe()
		client, began := world.Delayed("a", near), time.Now()
		for _, text := range []string{"slow, ", "fast"} {
			if _, err := io.WriteString(client, text); err != nil {
				t.Fatal(err)
			}
		}
		client.Close()
		got, err := io.ReadAll(peer)
		if took := time.Since(began); string(got) != "slow, fast" || err != nil || took != time.Minute {
			t.Errorf("the peer reads %q, %v after %s, want both writes in order after a minute", got, err, took)
		}
	})
}
