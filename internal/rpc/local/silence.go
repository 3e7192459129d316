package local

import (
	"fmt"
	"math"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

const (
	// pingTime is how long a connection of HTTP/2 may be silent before it is pinged.
	pingTime = 2 * time.Second
	// silenceTime is how long it may be silent in all.
	silenceTime = 2 * pingTime
	// checkTime is the time between two checks for that.
	checkTime = 500 * time.Millisecond
)

// FrameSize limits the frames of HTTP/2 in both directions. It is the smallest limit that HTTP/2 allows.
// Wire.Heard sees only whole frames, and a peer acknowledges only whole frames. So with larger ones, a
// peer behind a slow link would seem silent.
const FrameSize = 16 << 10

var errSilent = fmt.Errorf("it has sent nothing for %v", silenceTime)

// timedHTTP2 returns the settings for HTTP/2 over a timedConn. The pings only make a quiet peer send
// something. They have no time limit, because their answers wait behind all data that is on its way.
func timedHTTP2() *http.HTTP2Config {
	return &http.HTTP2Config{SendPingTimeout: pingTime, PingTimeout: math.MaxInt64, MaxReadFrameSize: FrameSize}
}

// timedConn is a connection that closes itself if no byte arrives, not even after a ping. It belongs under
// TLS, which passes on only whole records.
//
// A deadline for reads would not be enough, because net/http stops reading while a write is blocked.
type timedConn struct {
	net.Conn
	quietChecks atomic.Int32 // since the last byte
}

// scheduleCheck starts the checks, or continues them. They end when they have found the connection silent.
func (c *timedConn) scheduleCheck() {
	time.AfterFunc(checkTime, func() {
		c.quietChecks.Add(1)
		if c.isSilent() {
			_ = c.Close()
			return
		}
		c.scheduleCheck()
	})
}

// isSilent counts checks instead of reading the clock, so the time for which this process was stopped
// is not held against the peer.
func (c *timedConn) isSilent() bool {
	return time.Duration(c.quietChecks.Load())*checkTime > silenceTime
}

func (c *timedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.quietChecks.Store(0)
	}
	if err != nil && c.isSilent() {
		return n, errSilent
	}
	return n, err
}
