package link

import (
	"context"
	"errors"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch/internal/node"
)

const (
	// promptBytes is how much may be under way, queued or not acknowledged, when those who have
	// queued packets send them: a stream takes that much without making them wait.
	promptBytes = 64 << 10
	// promptBatches is how many batches they send, if others queue more meanwhile.
	promptBatches = 4
	// If gathering takes longer than gatherMax, the program computes on all cores, and packets
	// must not wait behind it. Then nothing is gathered for gatherPause.
	gatherMax   = 10 * time.Millisecond
	gatherPause = time.Second
)

// writer sends on a stream that this peer has dialed. Packets are sent by whoever has queued them,
// since it takes longer to wake another goroutine; one that runs all along sends the rest.
type writer struct {
	out    *outgoing
	stream Stream

	gathers atomic.Bool // see node.Gathered
	delayed time.Time   // when gather last took too long; used by run only

	// mu is held while something is sent. Whoever releases it must check the queue again (flush):
	// others may have left packets there. It is taken before peer.sendMu.
	mu     sync.Mutex
	frame  Frame
	buffer []node.Packet
	busy   bool // packets were sent since the last tick
	closed bool // the stream has ended, and another one may carry the link
}

// run writes until the stream ends: the Hello, what the link has queued, and a beat when there was
// nothing to send.
func (w *writer) run(hello *Hello) error {
	if err := w.stream.Send(&Frame{Kind: HelloFrame, Hello: hello}); err != nil {
		return err
	}
	o := w.out
	ticker := time.NewTicker(o.peer.t.beat)
	defer ticker.Stop()
	ready, draining := o.ready, (chan struct{})(nil)
	for {
		var err error
		select {
		case <-o.ctx.Done():
			return context.Cause(o.ctx)
		case <-ready:
			ready, draining = nil, o.peer.t.draining
			o.peer.sendMu.Lock()
			o.link.writer = w
			o.peer.sendMu.Unlock()
		case <-o.peer.queued:
			w.gather()
		case <-ticker.C:
			err = w.beat()
		case <-draining:
			draining = nil
			err = w.leave()
		case <-o.renew:
			o.ending.Store(true)
			err = w.say(Frame{Kind: BeatFrame, Ask: true, Leaving: true, Renewing: true})
		}
		if err != nil {
			return err
		}
		if ready == nil {
			w.flush(false)
		}
	}
}

// gather lets other goroutines add their packets to the next frame, if that was asked for.
func (w *writer) gather() {
	if !w.gathers.Swap(false) || time.Since(w.delayed) < gatherPause {
		return
	}
	began := time.Now()
	if runtime.Gosched(); time.Since(began) > gatherMax {
		w.delayed = time.Now()
	}
}

// beat shows that this peer is there, unless packets have.
func (w *writer) beat() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.busy {
		w.busy = false
		return nil
	}
	return w.stream.Send(&Frame{Kind: BeatFrame})
}

// say sends a beat that says something.
func (w *writer) say(beat Frame) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stream.Send(&beat)
}

// leave sends what is queued, and then says that this peer ends the stream.
func (w *writer) leave() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.waits() {
		if _, err := w.sendBatch(false); err != nil {
			return err
		}
	}
	return w.stream.Send(&Frame{Kind: BeatFrame, Ask: true, Leaving: true})
}

// waits says whether the link has packets that were not sent.
func (w *writer) waits() bool {
	p := w.out.peer
	p.sendMu.Lock()
	defer p.sendMu.Unlock()
	return w.out.link.queue.waits()
}

// flush sends what is queued. If somebody else is sending, it leaves the packets to them. With
// prompt it never waits for the network; false means that packets remain.
func (w *writer) flush(prompt bool) (done bool) {
	for i := 0; w.waits(); i++ {
		if prompt && i == promptBatches {
			return false
		}
		if !w.mu.TryLock() {
			return true
		}
		sent, err := w.sendBatch(prompt)
		w.mu.Unlock()
		if err != nil {
			w.fail(err)
			return true
		}
		if !sent {
			return false
		}
	}
	return true
}

// sendBatch sends packets in one frame, unless the stream has ended, or somebody who must not wait
// might have to. It is called under mu.
func (w *writer) sendBatch(prompt bool) (sent bool, err error) {
	p := w.out.peer
	p.sendMu.Lock()
	q := &w.out.link.queue
	if w.closed || prompt && q.bytes > promptBytes {
		p.sendMu.Unlock()
		return false, nil
	}
	w.buffer = q.take(w.buffer[:0])
	p.sendMu.Unlock()
	if len(w.buffer) == 0 {
		return true, nil
	}
	p.t.handler.BeforeSend()
	w.frame = Frame{Kind: PacketsFrame, Packets: w.buffer}
	err = w.stream.Send(&w.frame)
	clear(w.buffer)
	w.busy = true
	return true, err
}

// fail ends the stream. If the other side has ended it, the reader gets the reason.
func (w *writer) fail(err error) {
	if !errors.Is(err, io.EOF) {
		w.out.cancel(err)
	}
}

// close returns when nobody sends on the stream any more.
func (w *writer) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
}
