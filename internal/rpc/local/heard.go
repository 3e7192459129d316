package local

import (
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

// Heard returns when a part of an answer has last arrived over HTTP/2, or the zero time. The answer to
// a ping does not count, because it may come from a proxy.
func (w *Wire) Heard() time.Time {
	if at := w.route.Load().hearing.last.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// hearing is an http.RoundTripper that notes when answers arrive.
type hearing struct {
	next http.RoundTripper
	last atomic.Pointer[time.Time]
}

func (h *hearing) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := h.next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	h.last.Store(new(time.Now()))
	answer.Body = heardBody{answer.Body, h}
	return answer, nil
}

type heardBody struct {
	io.ReadCloser
	hearing *hearing
}

func (b heardBody) Read(to []byte) (int, error) {
	n, err := b.ReadCloser.Read(to)
	if n > 0 {
		b.hearing.last.Store(new(time.Now()))
	}
	return n, err
}
