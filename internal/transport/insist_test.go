package transport

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// A dial succeeds soon after packets get through again, and not only when TCP repeats its SYN.
func TestInsist(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for outage := time.Duration(0); outage < time.Second-dialGap; outage += 70 * time.Millisecond {
			over := time.Now().Add(outage)
			ctx, cancel := context.WithDeadline(t.Context(), over.Add(dialGap))
			_, err := insist(func(ctx context.Context, _, _ string) (net.Conn, error) {
				if time.Now().Before(over) {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				conn, _ := net.Pipe()
				return conn, nil
			})(ctx, "tcp", "b:1")
			if cancel(); err != nil {
				t.Errorf("after an outage of %s: %v", outage, err)
			}
		}
	})
}
