package service

import (
	"net/http"
	"strings"
	"sync"

	"connectrpc.com/connect/v2/connecthttp"

	"github.com/conchlock/conch/internal/hold/quota"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// One client can have a watch for each request that can wait, and others can have an eighth more.
const (
	keptCalls = maxWaiting / 8
	maxCalls  = maxWaiting + keptCalls
)

// lastingCalls bounds the calls that may last and belong to no session, such as watches and edits,
// over all connections.
type lastingCalls struct {
	limit quota.Limit

	mu      sync.Mutex
	total   int
	clients map[string]int // The key is inbound.Origin.
}

func newLastingCalls() *lastingCalls {
	return &lastingCalls{limit: quota.Limit{Max: maxCalls, Kept: keptCalls}, clients: make(map[string]int)}
}

// count refuses the calls that exceed the limit. It tells the handlers of the others who their client is.
func (c *lastingCalls) count(next http.Handler) http.Handler {
	writer := connecthttp.NewErrorWriter()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !lasting(r) || strings.HasPrefix(r.URL.Path, "/"+conchv1connect.LocksName+"/") {
			next.ServeHTTP(w, r)
			return
		}
		client := inbound.Origin(connOf(r.Context()).Conn)
		if err := c.begin(client); err != nil {
			_ = writer.Write(w, r, refuse(err))
			return
		}
		defer c.end(client)
		next.ServeHTTP(w, r.WithContext(quota.WithClient(r.Context(), client)))
	})
}

func (c *lastingCalls) begin(client string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch own := c.clients[client]; {
	case c.total >= c.limit.Max:
		return fault.Errorf(fault.ErrTooMany, "%d watches and edits are under way at this peer, and that is the limit", c.total)
	case c.limit.Exceeded(own, c.total):
		return fault.Errorf(fault.ErrTooMany, "this client has %d watches and edits under way, and the rest is kept for others: end those that it no longer needs", own)
	}
	c.total++
	c.clients[client]++
	return nil
}

func (c *lastingCalls) end(client string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.total--
	if c.clients[client]--; c.clients[client] == 0 {
		delete(c.clients, client)
	}
}
