package transport

import (
	"context"
	"errors"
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
			_, err := insist(ctx, func(ctx context.Context, _, _ string) (net.Conn, error) {
				if time.Now().Before(over) {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				conn, _ := net.Pipe()
				return conn, nil
			}, []string{"b:1"})
			if cancel(); err != nil {
				t.Errorf("after an outage of %s: %v", outage, err)
			}
		}
	})
}

func TestInsistTriesEveryAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("refused")
		dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
			switch addr {
			case "silent":
				<-ctx.Done()
				return nil, ctx.Err()
			case "open":
				conn, _ := net.Pipe()
				return conn, nil
			}
			return nil, refused
		}
		began := time.Now()
		if _, err := insist(t.Context(), dial, []string{"closed", "silent", "open"}); err != nil || time.Since(began) != dialGap {
			t.Errorf("after %s: %v, want a connection after %s", time.Since(began), err, dialGap)
		}
		began = time.Now()
		if _, err := insist(t.Context(), dial, []string{"closed", "also closed"}); err != refused || time.Since(began) != 0 {
			t.Errorf("after %s: %v, want a refusal at once", time.Since(began), err)
		}
	})
}
