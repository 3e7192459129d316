package client_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

// A session with as many holds as it may have resumes them all after an outage.
func TestFullSessionResumes(t *testing.T) {
	inNetwork(t, "outage", func(t *testing.T, n *network) {
		c := n.client("a", client.Config{})
		holds := make([]*conch.Hold, 1024)
		for i := range holds {
			holds[i] = must(c.Mutex(fmt.Sprint("x", i)).Lock(t.Context()))
		}
		<-time.After(2 * ttl)
		n.drop(2700*time.Millisecond, "a") // The peer lets the holds go after TTL/2.
		<-time.After(2 * ttl)
		for _, h := range holds {
			if err := context.Cause(h.Context()); err != nil {
				t.Fatal(err)
			}
		}
	})
}
