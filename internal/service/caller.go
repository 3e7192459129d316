package service

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"

	"github.com/conchlock/conch/internal/certs"
	"github.com/conchlock/conch/internal/local"
	"github.com/conchlock/conch/internal/rules"
)

// conn is a connection that clients' calls come by.
type conn struct {
	net.Conn
	lasting atomic.Int32 // calls under way that may last, over HTTP
	upgrade uint64       // It numbers the upgraded connections in order, and is 0 for others.
	details bool         // In its upgrade, the client has asked for the details of failures.

	asked sync.Once
	who   rules.Identity // see identity
}

// identity returns who is at the other end: by its certificate or, at a unix socket, by the
// user that the kernel names.
func (c *conn) identity() rules.Identity {
	c.asked.Do(func() {
		if secure, ok := c.Conn.(*tls.Conn); ok {
			c.who = certified(secure)
		} else if uid, groups, ok := local.UserOf(c.Conn); ok {
			c.who = rules.User(uid, groups)
		}
	})
	return c.who
}

// certified returns the identity that a certificate gives.
func certified(conn *tls.Conn) rules.Identity {
	switch id, err := certs.Caller(conn); {
	case err != nil:
		return nil
	case id.Kind == certs.Peer:
		return rules.Peer(id.Name)
	default:
		return rules.Program(id.Name)
	}
}

type connKey struct{}

// IdentityOf returns who makes a call, by a context that WithConn has made.
func IdentityOf(ctx context.Context) rules.Identity { return connOf(ctx).identity() }

// WithConn returns a context of calls that come by a connection. It is the ConnContext of a
// server.
func WithConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, &conn{Conn: c})
}

// connOf returns the connection that a call has come by.
func connOf(ctx context.Context) *conn {
	if c, ok := ctx.Value(connKey{}).(*conn); ok {
		return c
	}
	return &conn{} // a test without a network
}

// bind has the session end with the process that has opened it, by a connection, if it is
// the one that is named.
func (s *session) bind(by net.Conn, process string, alone bool) {
	caller := local.CallerOf(by, process)
	if caller == nil {
		return
	}
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	if s.ended {
		caller.Close()
		return
	}
	s.process, s.alone = caller, alone
	s.all.work.Go(func() {
		if caller.Wait() {
			s.die()
		}
	})
}

// die ends what nobody waits for any more, since the session's process has ended: what it
// wants, at once; what it was told that it holds, then too if it was alone, and else when it
// would have stopped believing so, since others may go on with its work. In that case a hold
// with a ticket is let go at once, because it may have a longer lease from another peer.
func (s *session) die() {
	now := s.all.clock()
	s.all.mu.Lock()
	s.dead, s.expires = true, now
	var over []*wish
	for id, w := range s.wishes {
		if w.told > now && !s.alone && w.ticket == "" {
			s.expires = max(s.expires, w.told)
			continue
		}
		delete(s.wishes, id)
		over = append(over, w)
	}
	s.all.mu.Unlock()
	for _, w := range over {
		if s.alone {
			_ = s.giveBack(w, errEnded, true)
		} else {
			s.abandon(w, errEnded, true)
		}
	}
	s.expire()
}
