package wholestack

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

// operator breaks the cluster and repairs it, in episodes. It stays within what Conch promises to
// survive: an episode loses at most one disk, and none while the voters change.
type operator struct {
	*run
	background sync.WaitGroup // forced ends and the change
	kinds      []faultKind    // Each is listed as often as it is to be drawn.
	down       map[string]bool
	wiped      string        // the peer whose disk this episode has erased
	empty      string        // the machine that has yet to join or rejoin, and that faults leave alone
	change     *conch.Change // the change that this episode has begun
	changed    error         // its result, once background is done
	snapshot   *snapshot
	crowded    string // the peer that is overloaded
	relieve    func() // ends that
	probes     int

	// These are set only in TestFrailStack.
	disks map[string]virtual.DiskFault // the bad ones
	trial func(peer string)            // what probe tries in place of trySurvival
}

// snapshot is a copy of the disk of a running peer.
type snapshot struct {
	of      string
	taken   moment
	restore func()
}

// faultKind is a kind of fault.
type faultKind int

const (
	restarts faultKind = iota
	wipes
	changes
	isolations
	cuts
	clientCuts
	forcedEnds
	oneWayCuts
	silences
	stalls
	overloads
	fullDisks
	chokes
)

// newOperator draws how often each kind of fault occurs. Each run leaves out some kinds, because one
// fault often prevents the state in which another does harm.
func newOperator(r *run) *operator {
	o := &operator{run: r, down: make(map[string]bool), relieve: func() {}, kinds: []faultKind{restarts, restarts, wipes}}
	for kind := restarts; kind <= fullDisks; kind++ {
		o.kinds = append(o.kinds, slices.Repeat([]faultKind{kind}, pick(r.rng, []int{0, 0, 1, 2}))...)
	}
	if r.gentle { // Such a run has few faults, and an isolated peer is the hardest one to leave.
		o.kinds = append(o.kinds, slices.Repeat([]faultKind{isolations}, len(o.kinds)/2)...)
	}
	if r.uplink > 0 && !r.gentle {
		o.kinds = append(o.kinds, chokes, chokes, chokes)
	}
	return o
}

// leave ends the operator's goroutines.
func (o *operator) leave() {
	o.relieve()
	o.background.Wait()
}

// episode causes faults, judges what the peers say about them, and repairs them.
func (o *operator) episode() {
	o.wiped, o.change, o.snapshot = "", nil, nil

	// Conch does not support snapshots. The records survive one only if the voter has copied them before
	// it votes again, and a slow uplink takes longer.
	survivesSnapshot := !o.gentle && !o.invited() && o.uplink == 0
	if survivesSnapshot && o.rng.IntN(4) == 0 {
		o.takeSnapshot()
	}
	faults := 1 + o.rng.IntN(8)
	if o.gentle {
		faults = 1
	}
	if o.invited() && o.beginEpisode() {
		faults--
	}
	o.causeFaults(faults)
	if o.rng.IntN(3) == 0 {
		o.background.Wait()
		o.probe(!o.gentle)
	}
	o.repair()
	if o.snapshot != nil && !o.failed() {
		o.rollBack()
	}
	if o.rng.IntN(4) == 0 && !o.failed() {
		o.probe(!o.gentle || len(o.voters()) < 5)
		o.repair()
	}
}

// causeFaults causes some faults, and lets programs meet each of them.
func (o *operator) causeFaults(faults int) {
	for range faults {
		peer := o.fault()
		longest := 16 * time.Second
		if o.crowded != "" { // A crowd takes much CPU time.
			longest = 4 * time.Second
		}
		o.wait(upTo(o.rng, longest))
		o.sendNewcomer(peer)
		o.relieve()
		o.visit()
	}
}

func (o *operator) wait(d time.Duration) { <-time.After(d) }

// aim returns the peer that the next fault hits. That is often a peer in the middle of an exchange,
// since a fault at a random time would rarely meet one. Otherwise it is usually a voter.
func (o *operator) aim() string {
	if o.gentle || o.rng.IntN(2) == 0 {
		event := clientEntry
		if o.rng.IntN(2) == 0 {
			event = pick(o.rng, []string{entry, resume, "token", "check", "admit", "fetch", "accept"})
		}
		if peer := o.tracer.await(event, longestTTL); slices.Contains(o.names, peer) {
			o.count("aimed fault")
			o.logf("* %s at %s", event, peer)
			return peer
		}
	}
	if voters := o.voters(); len(voters) > 0 && o.rng.IntN(4) > 0 {
		return pick(o.rng, voters)
	}
	return pick(o.rng, o.names)
}

// fault causes one random fault, or starts a peer that is down. It returns the peer that it has chosen.
func (o *operator) fault() string {
	peer, other := o.aim(), pick(o.rng, o.names)
	canLoseDisk := o.wiped == "" && o.change == nil && o.snapshot == nil
	switch kind := pick(o.rng, o.kinds); {
	case peer == o.empty:
	case kind == wipes && canLoseDisk && !o.invited():
		o.wipe(peer)
	case kind == changes && canLoseDisk && o.managed:
		o.beginChange(peer, o.drawChange(other))
	case kind == isolations:
		o.logf("* isolate %s", peer)
		o.cluster.Cut(peer)
	case kind == cuts && peer != other:
		o.logf("* cut %s from %s", peer, other)
		o.world.SetCut(peer, other, true)
	case kind == clientCuts && !o.gentle:
		o.cutClient(pick(o.rng, o.clients))
	case kind == oneWayCuts && peer != other:
		o.cutOneWay(peer, other)
	case kind == silences:
		o.silence(peer)
	case kind == stalls:
		o.count("stall")
		o.logf("* stall the client connections of %s", peer)
		o.wires.stall(peer)
	case kind == overloads && !o.down[peer]:
		o.overload(peer)
	case kind == chokes:
		o.choke(peer)
	case kind == forcedEnds:
		o.endHold(peer)
	case kind == fullDisks:
		o.logf("* fill the disk of %s", peer)
		o.world.SetFull(peer, true)
	case o.down[peer]:
		o.start(peer)
	default:
		o.stop(peer)
	}
	return peer
}

// cutOneWay cuts one direction between a peer and another one, or between that peer and all others.
func (o *operator) cutOneWay(peer, other string) {
	others, inbound, silent := []string{other}, o.rng.IntN(2) == 0, o.rng.IntN(2) == 0
	if o.rng.IntN(2) == 0 {
		others = slices.DeleteFunc(slices.Clone(o.names), func(name string) bool { return name == peer })
	}
	o.count("one-way cut")
	for _, other := range others {
		from, to := peer, other
		if inbound {
			from, to = to, from
		}
		o.logf("* cut the way from %s to %s, silent %v", from, to, silent)
		o.world.CutOneWay(from, to, silent)
	}
}

// visit checks a backup at one peer, and edits a record at another. So every fault meets a read and a
// write, however rarely the programs act.
func (o *operator) visit() {
	at := func(peer string) *program { return o.inPeer("operator", peer, nil, 0) }
	running := slices.DeleteFunc(slices.Clone(o.names), func(peer string) bool { return o.down[peer] })
	if len(running) == 0 {
		return
	}
	_ = within(firstTTL, at(pick(o.rng, running)).checkBackup) // It may fail, but must not be wrong.
	ctx, cancel := context.WithTimeout(context.Background(), firstTTL)
	defer cancel()
	at(pick(o.rng, running)).edit(ctx)
}

// stop ends a peer, cleanly or by a crash.
func (o *operator) stop(peer string) {
	if o.snapshot != nil && o.snapshot.of == peer {
		o.snapshot = nil // The others refuse a copy from before a restart.
	}
	if o.down[peer] = true; o.rng.IntN(2) == 0 || o.disks[peer] == virtual.Hung {
		o.logf("* crash %s", peer)
		o.cluster.Crash(peer)
		return
	}
	o.logf("* stop %s", peer)
	o.cluster.Stop(peer)
}

func (o *operator) start(peer string) {
	o.logf("* start %s", peer)
	o.cluster.Restart(peer)
	delete(o.down, peer)
}

func (o *operator) wipe(peer string) {
	o.count("wipe")
	o.stop(peer)
	o.logf("* erase the disk of %s", peer)
	o.cluster.Wipe(peer)
	o.wiped = peer
	o.start(peer)
}

func (o *operator) takeSnapshot() {
	peer := pick(o.rng, o.voters())
	o.logf("* take a snapshot of %s", peer)
	o.snapshot = &snapshot{of: peer, restore: o.world.Snapshot(peer), taken: o.records.now()}
}

// rollBack restores the snapshot while the other voters are intact.
func (o *operator) rollBack() {
	peer := o.snapshot.of
	o.count("rollback")
	o.logf("* restore the snapshot of %s", peer)
	o.holds.rollBack()
	o.records.rollBack(o.snapshot.taken)
	o.cluster.Crash(peer)
	o.cluster.Stop(peer)
	o.snapshot.restore()
	o.start(peer)
	o.awaitReady()
}

// endHold ends a hold by force. If that succeeds, the holder must notice within a lease.
func (o *operator) endHold(peer string) {
	h := o.holds.victim(shuffled(o.rng, append(busyLocks(), clientLock)))
	if h == nil {
		return
	}
	o.background.Go(func() {
		err := within(5*time.Second, func(ctx context.Context) error {
			_, err := o.cluster.Peer(peer).EndHold(ctx, h.Lock(), h.Token(), request())
			return err
		})
		if o.logf("* end the hold of %s at %s: %v", h.who, peer, err); err != nil {
			return
		}
		if o.count("forced end"); pause(h.Context(), longestTTL*5/4) {
			o.failf("%s still holds %s, a lease after its hold was ended", h.who, h.Lock())
		}
	})
}

// latest returns the latest configuration that a running peer knows.
func (r *run) latest() (latest view.Voters) {
	for _, peer := range r.cluster.Peers() {
		if v, err := peer.Voters(context.Background()); err == nil && (latest.Members == nil || v.Version > latest.Version) {
			latest = v
		}
	}
	return latest
}

// voters returns the voters of the latest configuration.
func (r *run) voters() (names []string) {
	for _, m := range r.latest().Members {
		if m.Voter {
			names = append(names, m.Name)
		}
	}
	return names
}

// drawChange draws a change of the TTL, or of a peer's vote. At least three voters remain.
func (o *operator) drawChange(peer string) conch.Change {
	switch voters := o.voters(); {
	case o.invited() && len(voters) >= 3 && !slices.Contains(voters, peer) && o.empty == "":
		return conch.Change{Add: peer, Remove: pick(o.rng, voters)}
	case o.invited():
	case len(voters) > 0 && !slices.Contains(voters, peer) && o.rng.IntN(2) == 0:
		return conch.Change{Add: peer, Addr: virtual.Addr(peer), Remove: pick(o.rng, voters)}
	case !slices.Contains(voters, peer):
		return conch.Change{Add: peer, Addr: virtual.Addr(peer)}
	case len(voters) > 3:
		return conch.Change{Remove: peer}
	}
	return conch.Change{TTL: longestTTL >> o.rng.IntN(3)}
}

func (o *operator) beginChange(peer string, c conch.Change) {
	o.change = &c
	o.background.Go(func() {
		o.changed = within(20*time.Second, func(ctx context.Context) error { return o.apply(ctx, peer, c) })
	})
}

func (o *operator) apply(ctx context.Context, peer string, c conch.Change) error {
	o.logf("* change at %s: %+v", peer, c)
	_, err := o.cluster.Peer(peer).ChangeVoters(ctx, c, request(), nil)
	if o.logf("* change at %s: %v; the voters are %v", peer, err, o.voters()); err == nil {
		o.count("change")
	}
	return err
}

// insist makes a change in a cluster without faults, where it has to succeed.
func (o *operator) insist(c conch.Change) {
	err := eventually(func(ctx context.Context) error {
		others := slices.DeleteFunc(o.voters(), func(name string) bool { return name == c.Add || name == c.Remove })
		if len(others) == 0 {
			return errors.New("no peer knows the voters")
		}
		return o.apply(ctx, pick(o.rng, others), c)
	})
	if err != nil {
		o.failf("the change %+v fails although nothing is broken: %v", c, err)
	}
}

// mend ends all faults, and starts all peers but the empty one.
func (o *operator) mend() {
	o.logf("* repair")
	o.cluster.Heal()
	o.wires.heal()
	for _, peer := range o.names {
		if o.world.SetFull(peer, false); peer != o.empty && (o.down[peer] || o.cluster.Peer(peer).Err() != nil) {
			o.start(peer)
			o.visitAfterWipe()
		}
	}
	o.background.Wait()
}

// visitAfterWipe pays a visit if a disk is lost and some peers are still down. The peers that run
// may then be a majority in which none has the latest records.
func (o *operator) visitAfterWipe() {
	if o.wiped != "" && len(o.down) > 0 {
		o.wait(firstTTL)
		o.visit()
	}
}

// repair ends all faults, does what the manual asks for after them, and waits until all is well.
func (o *operator) repair() {
	if o.mend(); o.empty != "" {
		if o.awaitInviters(); o.failed() {
			return
		}
		o.finishJoin()
	}
	if o.change != nil && o.changed != nil {
		o.insist(*o.change)
	}
	if o.managed && slices.Contains(o.voters(), o.wiped) {
		o.insist(conch.Change{Add: o.wiped, Remove: o.wiped, Addr: virtual.Addr(o.wiped)})
	}
	if o.change != nil && o.change.Remove != "" { // A voter that was down has also left the list of peers.
		if !o.isMember(o.change.Remove) {
			o.insist(conch.Change{Add: o.change.Remove, Addr: virtual.Addr(o.change.Remove)})
		}
	}
	if o.wiped, o.change = "", nil; o.invited() {
		o.checkVoters()
	}
	o.awaitReady()
}

// isMember reports whether all voters list a peer.
func (o *operator) isMember(name string) bool {
	for _, voter := range o.voters() {
		v, _ := o.cluster.Peer(voter).Voters(context.Background()) // Without an answer, the list is empty.
		if !slices.ContainsFunc(v.Members, func(m view.Member) bool { return m.Name == name }) {
			return false
		}
	}
	return true
}
