package sim

import "github.com/conchlock/conch/algo"

// drawFault draws a fault by weight and lets it begin.
func (d *driver) drawFault() {
	at, kind := d.rng.IntN(d.plan.total()), Faults(1)
	for i, w := range d.plan.drawn() {
		if at -= w; at < 0 {
			kind <<= i
			break
		}
	}
	n := len(d.peers)
	// Short ones are as frequent as long ones.
	f := fault{kind: kind, lasts: 1 + algo.Duration(d.rng.Int64N(int64(d.plan.longest>>d.rng.IntN(8)+1)))}
	f.peer = d.rng.IntN(n)
	switch {
	case d.mover != nil && d.mover.rolling:
		d.mover.roll(f)
		return
	case kind == Stops:
		d.drawStops(f)
		return
	case kind == Wipes:
		d.drawWipe(f)
		return
	case kind&(Crashes|Pauses) != 0:
		if !d.halted(f.peer) {
			d.schedule(f, 0)
		}
		return
	case n == 1:
		return
	}
	other := (f.peer + 1 + d.rng.IntN(n-1)) % n
	lose := d.plan.has(Losses) && d.rng.IntN(4) == 0
	switch kind {
	case Losses:
		d.tally(kind)
		d.lose(f.peer, other)
		return
	case Leaves:
		d.tally(kind)
		d.leave(f.peer, other)
		return
	case Delays:
		f.slow = 2 << d.rng.IntN(6)
		f.links = d.drawLinks(f.peer, other, true)
	case Cuts:
		f.lose, f.links = lose, d.drawLinks(f.peer, other, true)
	case OneWay:
		f.lose, f.deaf, f.links = lose, d.rng.IntN(2) == 0, d.drawLinks(f.peer, other, false)
	case Bridges:
		if f.lose, f.links = lose, drawBridge(n, d.rng); f.links == nil {
			return
		}
	case Swizzles:
		d.swizzle(f)
		return
	}
	d.schedule(f, 0)
}

// drawLinks draws links of a peer: those to one other, those to all, or all
// between a group that it is in and the rest. Both is both ways.
func (d *driver) drawLinks(peer, other int, both bool) (links [][2]int) {
	add := func(i, j int) {
		links = append(links, [2]int{i, j})
		if both {
			links = append(links, [2]int{j, i})
		}
	}
	group := 1 << peer
	switch d.rng.IntN(4) {
	case 0, 1:
		add(peer, other)
		return links
	case 2:
		group = d.rng.IntN(1<<len(d.peers)) | 1<<peer
	}
	for i := range d.peers {
		for j := range d.peers {
			if group>>i&1 == 1 && group>>j&1 == 0 {
				add(i, j)
			}
		}
	}
	return links
}

// drawStops draws restarts in good order: of one peer; of one that has just
// started, after a crash or not, and may not know all that binds it; or of all, one
// after the other, as who replaces the program does it. Often they are quick.
func (d *driver) drawStops(f fault) {
	f.lasts = min(f.lasts, 1+d.soon())
	switch d.rng.IntN(4) {
	case 0:
		first := f
		first.kind = []Faults{Stops, Crashes}[d.rng.IntN(2)]
		if !d.halted(f.peer) {
			d.schedule(first, 0)
		}
		d.schedule(f, f.lasts+1+d.soon())
	case 1:
		gap, last := d.soon(), f.peer
		for k := range d.peers {
			f.peer = (last + k) % len(d.peers)
			d.schedule(f, algo.Duration(k)*(f.lasts+1+gap))
		}
	default:
		d.schedule(f, 0)
	}
}

// soon draws a time of up to a lease. Most are much shorter.
func (d *driver) soon() algo.Duration {
	return algo.Duration(d.rng.Int64N(int64(d.net.TTL>>d.rng.IntN(12)) + 1))
}

// drawWipe draws the loss of a disk. Quick restarts may come before it, each of which skips
// tokens, and callers of the old process may go on after it.
func (d *driver) drawWipe(f fault) {
	var at algo.Duration
	if kind := []Faults{Stops, Crashes}[d.rng.IntN(2)]; d.plan.has(kind) && d.rng.IntN(2) == 0 {
		gap := 2 + d.soon()
		for range 1 + d.rng.IntN(30) {
			d.schedule(fault{kind: kind, peer: f.peer, lasts: gap / 2}, at)
			at += gap
		}
	}
	d.schedule(f, at)
	at += f.lasts
	for range d.rng.IntN(2) * d.rng.IntN(8) {
		at += 1 + d.soon()
		d.schedule(fault{kind: Wipes, peer: f.peer, stray: true}, at)
	}
}

// drawJoins keeps some peers from their first contacts for a part of the first act.
func (d *driver) drawJoins(length algo.Duration) {
	for late := range d.peers {
		if d.plan.has(Joins) && d.rng.IntN(3) == 0 {
			cut := between(len(d.peers), func(i, j int) bool { return i == late || j == late })
			d.schedule(fault{kind: Joins, links: cut, lasts: Span{1, length / 2}.draw(d.rng)}, 0)
		}
	}
}

// traffic is what a run has seen of one kind of message.
type traffic struct {
	prone bool          // such messages may stall their links
	count int           // how many were sent
	until algo.Duration // when the count starts again and prone is drawn anew
}

// stall returns for how long a message holds up its link. The rarer its kind, the likelier
// a stall is: one at a random moment would nearly always hit routine traffic.
func (d *driver) stall(m algo.Message) algo.Duration {
	if d.plan == nil || !d.plan.has(Stalls) {
		return 0
	}
	ttl, t := d.net.TTL, d.traffic[m.Kind()]
	if t.until <= d.net.passed {
		t = traffic{prone: d.rng.IntN(2) == 0, until: d.net.passed + 16*ttl}
	}
	t.count++
	d.traffic[m.Kind()] = t
	if !t.prone || d.rng.IntN(1+t.count) > 1 {
		return 0
	}
	d.tally(Stalls)
	if d.rng.IntN(8) == 0 {
		return Span{0, 3 * ttl}.draw(d.rng)
	}
	return Span{ttl / 2, 3 * ttl / 2}.draw(d.rng) // leases are renewed or end meanwhile
}

// swizzle cuts the links of a peer one by one and lets them heal in another
// order.
func (d *driver) swizzle(f fault) {
	for j := range d.peers {
		if j == f.peer {
			continue
		}
		f := fault{kind: Swizzles, links: [][2]int{{f.peer, j}, {j, f.peer}}, lasts: f.lasts}
		begin := d.rng.Int64N(int64(f.lasts) + 1)
		f.lasts += algo.Duration(d.rng.Int64N(int64(f.lasts)+1) - begin)
		d.schedule(f, algo.Duration(begin))
	}
}
