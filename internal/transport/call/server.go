package call

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/url"
	"strconv"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/status"
)

// Alone is a setting of HTTP/2 by which a client promises to make only one call over its
// connection. It is from the range for experimental use.
const Alone http2.SettingID = 0xf0c1

const (
	contentType = "application/grpc"

	// firstFrames bounds what a client may say before it makes a call.
	firstFrames = 10

	// lastBytes bounds what a client may still say that is to read why its call has ended.
	lastBytes = 1 << 20
)

// Accept looks at the beginning of a connection. If its client will make only one call, it returns
// that call and the method that is called; else a connection to be used instead of conn, which has
// not lost what was read. The caller sets a deadline, and closes conn if Accept fails.
func Accept(conn net.Conn, limit int) (c *Call, method string, other net.Conn, err error) {
	var read bytes.Buffer
	settings := first(io.TeeReader(conn, &read))
	if settings == nil {
		return nil, "", Replay(conn, read.Bytes()), nil
	}
	c, method, err = accept(conn, settings, limit)
	return c, method, nil, err
}

// Refuse answers whoever makes a call with an error, and closes the connection.
func Refuse(conn net.Conn, why error) {
	defer conn.Close()
	if _, err := io.CopyN(io.Discard, conn, int64(len(http2.ClientPreface))); err != nil {
		return
	}
	if c, _, err := accept(conn, nil, 0); err == nil {
		c.Finish(why)
	}
}

// first reads the beginning of a connection, and returns the settings of a client that will make
// only one call. What else it may be is for the next reader to find out.
func first(conn io.Reader) *http2.SettingsFrame {
	preface := make([]byte, len(http2.ClientPreface))
	if _, err := io.ReadFull(conn, preface); err != nil || string(preface) != http2.ClientPreface {
		return nil
	}
	framer := http2.NewFramer(nil, conn)
	framer.SetMaxReadFrameSize(frameMax)
	frame, _ := framer.ReadFrame()
	if settings, ok := frame.(*http2.SettingsFrame); ok {
		if _, alone := settings.Value(Alone); alone {
			return settings
		}
	}
	return nil
}

// accept greets a client, whose settings may have been read, and waits until it calls.
func accept(conn net.Conn, settings *http2.SettingsFrame, limit int) (c *Call, method string, err error) {
	c = newCall(conn, limit)
	c.server = true
	if err := c.greet(); err != nil {
		return nil, "", err
	}
	if settings != nil {
		if err := c.settle(settings); err != nil {
			return nil, "", err
		}
	}
	for range firstFrames {
		frame, err := c.framer.ReadFrame()
		if err != nil {
			return nil, "", hungUp(err)
		}
		if call, ok := frame.(*http2.MetaHeadersFrame); ok {
			c.id, c.begun = call.StreamID, true
			return c, call.PseudoValue("path"), c.headers(false, ":status", "200", "content-type", contentType)
		}
		if err := c.handle(frame); err != nil {
			return nil, "", err
		}
	}
	return nil, "", errors.New("it makes no call")
}

// Finish ends a call that Accept has returned, with a status for the client, and closes the
// connection when the client has read it, or had the time. Another goroutine's Recv returns.
func (c *Call) Finish(why error) {
	defer c.net.Close()
	c.end(net.ErrClosed)
	s := status.Convert(why)
	if c.headers(true, "grpc-status", strconv.Itoa(int(s.Code())), "grpc-message", url.PathEscape(s.Message())) != nil {
		return
	}
	c.net.SetReadDeadline(time.Now())
	c.reading.Lock()
	defer c.reading.Unlock()
	c.limit = -1 // Recv must not go on in the middle
	c.net.SetReadDeadline(time.Now().Add(lastTime))
	io.CopyN(io.Discard, c.net, lastBytes)
}

// replay is a connection that first returns what was already read.
type replay struct {
	net.Conn
	first []byte
}

// Replay returns a connection whose reader gets first, and then what comes from conn.
func Replay(conn net.Conn, first []byte) net.Conn { return &replay{conn, first} }

func (c *replay) Read(b []byte) (int, error) {
	if len(c.first) > 0 && len(b) > 0 {
		n := copy(b, c.first)
		c.first = c.first[n:]
		return n, nil
	}
	return c.Conn.Read(b)
}
