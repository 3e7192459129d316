// Package call carries one gRPC call over a connection of its own. It is for the links between
// peers, where the time of each message counts. A message is with the kernel when Send returns,
// and Recv reads from the kernel: package grpc leaves both to other goroutines, and waking them
// takes longer than everything else that a peer does for a lock.
//
// Both sides also talk to package grpc. A client says by a setting of HTTP/2, which others ignore,
// that it will make only this call (Alone).
package call

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	frameMax   = 16 << 10 // bytes of a frame that both sides take
	headersMax = 16 << 10
	windowMin  = 64<<10 - 1 // bytes that each side takes before it says anything else
	window     = 4 << 20    // bytes that this side takes before it has read them
	prefix     = 5          // bytes before each message: a zero, since it is not compressed, and its length
	keepMax    = 64 << 10   // bytes of a buffer that is kept for the next message

	// lastTime bounds how long a server waits for a client that does not read.
	lastTime = 2 * time.Second
)

// Call is a call with a stream of messages in each direction. One goroutine at a time sends while
// another one receives all along: from what that one reads, the first learns that it may go on.
type Call struct {
	net    net.Conn
	framer *http2.Framer
	limit  int    // bytes of a message that is received
	id     uint32 // of the only stream
	server bool
	stop   func() bool // of the client's watch over its context

	// reading is held by Recv, and guards what follows.
	reading sync.Mutex
	in      bytes.Buffer // has come and was not returned
	unsaid  uint32       // bytes that have come since the other side was last told that there is room
	begun   bool         // its headers have come
	closing bool         // it will send no more

	// writing is held while a frame is written.
	writing sync.Mutex
	out     []byte // of Send

	// flow guards what follows. It is taken last, and nobody waits for the network under it.
	flow       sync.Mutex
	more       sync.Cond // the other side takes more, or the call has ended
	initial    int       // bytes that the other side takes of a new stream
	streamRoom int       // bytes that it takes of this one
	connRoom   int       // and in all
	why        error     // the call has ended; nil while it has not
}

func newCall(conn net.Conn, limit int) *Call {
	c := &Call{net: conn, limit: limit, id: 1, initial: windowMin, streamRoom: windowMin, connRoom: windowMin}
	c.more.L = &c.flow
	c.framer = http2.NewFramer(conn, bufio.NewReader(conn))
	c.framer.SetReuseFrames()
	c.framer.SetMaxReadFrameSize(frameMax)
	c.framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	c.framer.MaxHeaderListSize = headersMax
	return c
}

// Send sends an encoded message. It waits only if the other side has not read much of what
// was sent before. Once the call has ended it returns io.EOF, and Recv says why.
func (c *Call) Send(m []byte) error {
	out := append(append(c.out[:0], make([]byte, prefix)...), m...)
	if binary.BigEndian.PutUint32(out[1:], uint32(len(out)-prefix)); cap(out) <= keepMax {
		c.out = out
	}
	for len(out) > 0 {
		n := c.reserve(len(out))
		if n == 0 || c.write(func() error { return c.framer.WriteData(c.id, false, out[:n]) }) != nil {
			return io.EOF
		}
		out = out[n:]
	}
	return nil
}

// reserve waits until some of n bytes may be sent, and says how many; 0 if the call has ended.
func (c *Call) reserve(n int) int {
	c.flow.Lock()
	defer c.flow.Unlock()
	if c.server && min(c.streamRoom, c.connRoom) <= 0 {
		defer time.AfterFunc(lastTime, func() { c.abort(errors.New("it does not read")) }).Stop()
	}
	for c.why == nil {
		if n := min(n, frameMax, c.streamRoom, c.connRoom); n > 0 {
			c.streamRoom, c.connRoom = c.streamRoom-n, c.connRoom-n
			return n
		}
		c.more.Wait()
	}
	return 0
}

// write calls f, which writes a frame. If it cannot, nothing more may follow: what was sent after a
// gap would be taken for all.
func (c *Call) write(f func() error) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	if c.server {
		c.net.SetWriteDeadline(time.Now().Add(lastTime))
	}
	err := f()
	if err != nil {
		c.abort(err)
	}
	return err
}

// Recv returns the next message, which is valid until the next call. When the other side has ended
// the call it returns io.EOF, or an error with the server's status.
func (c *Call) Recv() ([]byte, error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	for {
		m, err := c.next()
		if m != nil {
			return m, nil
		}
		if err == nil {
			err = c.read()
		}
		if err != nil {
			if why := c.end(err); errors.Is(err, net.ErrClosed) {
				return nil, why // for which it was closed here
			}
			return nil, err
		}
	}
}

// next takes a message from what has come. It returns nil if not all of it is there.
func (c *Call) next() ([]byte, error) {
	if c.in.Len() < prefix {
		if c.closing {
			return nil, io.EOF
		}
		return nil, nil
	}
	n := int(binary.BigEndian.Uint32(c.in.Bytes()[1:]))
	switch {
	case c.in.Bytes()[0] != 0:
		return nil, errors.New("a message is compressed, which nobody has asked for")
	case n < 0 || n > c.limit:
		return nil, fmt.Errorf("a message has %d bytes, and %d are the limit", n, c.limit)
	case c.in.Len()-prefix < n:
		if c.closing {
			return nil, errors.New("a message ends early")
		}
		return nil, nil
	}
	m := c.in.Next(prefix + n)[prefix:]
	if c.in.Len() == 0 && c.in.Cap() > keepMax {
		c.in = bytes.Buffer{}
	}
	return m, nil
}

// end lets no more be sent, and returns why: the first reason counts.
func (c *Call) end(why error) error {
	c.flow.Lock()
	defer c.flow.Unlock()
	if c.why == nil {
		c.why = why
	}
	c.more.Broadcast()
	return c.why
}

// abort ends the call without a word.
func (c *Call) abort(why error) {
	c.end(why)
	c.net.Close()
}
