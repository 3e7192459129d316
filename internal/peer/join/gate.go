package join

import (
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
)

// These limits bound what callers can cost before they have shown a listed key.
const (
	maxStrangers  = 512      // connections at a time
	strangerBytes = 32 << 10 // from each of them
	strangerTime  = 10 * time.Second

	// Each connection that shows no such key puts its host in debt for strangerCost. A host whose
	// debt exceeds maxDebt is turned away before any handshake: after 500 at once, it gets 50 a second.
	strangerCost = 20 * time.Millisecond
	maxDebt      = 10 * time.Second
	maxDebtors   = 4096 // Further hosts share one account, unless they are known.
)

// gate enforces those limits. The zero value is ready for use.
type gate struct {
	mu        sync.Mutex
	strangers []*stranger          // oldest first
	debts     map[string]time.Time // when each host has paid
	swept     time.Time
	// known has the IP addresses of members, and those from which a listed key was shown. Each has an
	// account of its own, which strangers at other addresses cannot put in debt.
	known map[netip.Addr]bool
}

// stranger is a connection within the limits. Only one goroutine may use it until leave.
type stranger struct {
	net.Conn
	gate   *gate
	host   string
	budget int // bytes that may still be read; negative means any number
}

// enter returns nil if the caller is turned away. If the gate is full, it closes the oldest
// connection of the host that has most, so that one host cannot keep the others out.
func (g *gate) enter(conn net.Conn) *stranger {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	s := &stranger{Conn: conn, gate: g, host: g.account(conn.RemoteAddr(), now), budget: strangerBytes}
	if g.debts[s.host].Sub(now) > maxDebt {
		return nil
	}
	if len(g.strangers) >= maxStrangers {
		count := make(map[string]int)
		for _, other := range g.strangers {
			count[other.host]++
		}
		oldest := slices.MaxFunc(g.strangers, func(a, b *stranger) int { return count[a.host] - count[b.host] })
		_ = oldest.Close()
		g.remove(oldest, true)
	}
	g.strangers = append(g.strangers, s)
	_ = conn.SetDeadline(now.Add(strangerTime))
	return s
}

// account returns the name under which a caller's debt is kept. One machine often has a whole /64 of IPv6.
func (g *gate) account(addr net.Addr, now time.Time) string {
	if now.Sub(g.swept) > maxDebt {
		g.swept = now
		maps.DeleteFunc(g.debts, func(_ string, paid time.Time) bool { return paid.Before(now) })
	}
	host := hostOf(addr.String())
	switch ip := ipOf(addr.String()); {
	case g.known[ip]:
		return host
	case ip.Is6():
		host = netip.PrefixFrom(ip, 64).Masked().String()
	}
	if _, owes := g.debts[host]; !owes && len(g.debts) >= maxDebtors {
		return ""
	}
	return host
}

// ipOf returns the IP address of HOST:PORT, or the zero value if the host is a name.
func ipOf(addr string) netip.Addr {
	ip, _ := netip.ParseAddr(hostOf(addr))
	return ip.Unmap().WithZone("")
}

// expect makes the addresses of a configuration's members known.
func (g *gate) expect(c algo.Configuration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range c.Members {
		g.know(m.Addr)
	}
}

func (g *gate) know(addr string) {
	if g.known == nil || len(g.known) >= maxDebtors { // Most of these machines are gone.
		g.known = make(map[netip.Addr]bool)
	}
	if ip := ipOf(addr); ip.IsValid() {
		g.known[ip] = true
	}
}

func (g *gate) remove(s *stranger, charge bool) {
	i := slices.Index(g.strangers, s)
	if i < 0 {
		return
	}
	g.strangers = slices.Delete(g.strangers, i, i+1)
	if !charge {
		return
	}
	if g.debts == nil {
		g.debts = make(map[string]time.Time)
	}
	paid := g.debts[s.host]
	if now := time.Now(); paid.Before(now) {
		paid = now
	}
	g.debts[s.host] = paid.Add(strangerCost)
}

// leave frees the connection's place, and charges its host unless trust was called.
func (s *stranger) leave() {
	s.gate.mu.Lock()
	defer s.gate.mu.Unlock()
	s.gate.remove(s, true)
}

// trust lifts the limits for a caller that has shown a listed key.
func (s *stranger) trust() {
	s.gate.mu.Lock()
	defer s.gate.mu.Unlock()
	s.gate.remove(s, false)
	s.gate.know(s.RemoteAddr().String())
	s.budget = -1
	_ = s.SetDeadline(time.Time{})
}

var errTooMuch = errors.New("it has sent too much before showing a listed key")

// Read implements net.Conn.
func (s *stranger) Read(b []byte) (int, error) {
	switch {
	case s.budget < 0:
		return s.Conn.Read(b)
	case s.budget == 0:
		return 0, errTooMuch
	}
	n, err := s.Conn.Read(b[:min(len(b), s.budget)])
	s.budget -= n
	return n, err
}
