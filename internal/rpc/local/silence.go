package local

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"os"
	"time"
)

const (
	// pingTime is how long a connection of HTTP/2 may be silent before it is pinged, and then again
	// before it counts as dead.
	pingTime = 2 * time.Second
	// frameSize is the smallest limit that HTTP/2 allows. Wire.Heard sees only whole frames, so with
	// larger ones, a peer behind a slow link would seem silent.
	frameSize = 16 << 10
)

// errSilent does not wrap the timeout of the read, which callers would take for their own deadline.
var errSilent = fmt.Errorf("it has sent nothing for %v", 2*pingTime)

// timedHTTP2 returns the settings for HTTP/2 over a timedConn. The pings only make a quiet peer send
// something. They have no time limit, because their answers wait behind all data that is on its way.
func timedHTTP2() *http.HTTP2Config {
	return &http.HTTP2Config{SendPingTimeout: pingTime, PingTimeout: math.MaxInt64, MaxReadFrameSize: frameSize}
}

// timedConn is a connection whose reads fail with errSilent if no byte arrives, not even after a ping. It
// belongs under TLS, which passes on only whole records.
type timedConn struct {
	net.Conn
	started bool
}

// start gives all later reads their time limit. No read may be in progress.
func (c *timedConn) start() { c.started = true }

func (c *timedConn) Read(b []byte) (int, error) {
	if !c.started {
		return c.Conn.Read(b)
	}

	// The waits before and after the ping each get a deadline. Under a single one, a process that was
	// stopped for a while would give up before it has sent its ping.
	for range 2 {
		_ = c.SetReadDeadline(time.Now().Add(pingTime))
		n, err := c.Conn.Read(b)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
	}
	return 0, errSilent
}
