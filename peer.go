package conch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/internal/audit"
	"github.com/conchlock/conch/internal/board"
	"github.com/conchlock/conch/internal/env"
	"github.com/conchlock/conch/internal/join"
	"github.com/conchlock/conch/internal/label"
	"github.com/conchlock/conch/internal/node"
	"github.com/conchlock/conch/internal/records"
	"github.com/conchlock/conch/internal/trace"
	"github.com/conchlock/conch/internal/transport"
	"github.com/conchlock/conch/internal/transport/link"
	"github.com/conchlock/conch/internal/voters"
)

// Peer is one peer of a cluster. Its methods are safe for concurrent use.
type Peer struct {
	sealedParts

	env         env.Peer
	name        algo.PeerName
	addrs       Peers         // those known beforehand
	identity    link.Identity // at its start; the node knows the members and the TTL in force
	leases      bool          // a majority of voters is enough
	observer    Observer      // nil: nobody
	listen      string
	advertise   string
	node        *node.Node
	links       env.Network
	board       *board.Board
	audit       *audit.Log
	records     *records.Cluster
	voters      *voters.Cluster
	member      *join.Member // nil unless the cluster pins keys
	managed     bool
	label       string           // for callers in this process that give none
	search      discovery.Search // nil if all peers are known beforehand
	incarnation algo.Incarnation
	since       time.Time      // when it started
	release     []func() error // what Close lets go of after the node, last first

	watching sync.WaitGroup // of watch, and of who hears the news

	closing sync.Once
	closed  error // what Close returns

	doubt error // why this voter cannot tell what locks remember, or nil; see noteVoters
}

// start opens what the peer consists of, from the bottom up. What was opened
// when it fails is in p.release.
func (p *Peer) start(ctx context.Context, cfg Config) error {
	if err := cfg.checkReachable(); err != nil {
		return err
	}
	kept, err := p.openState(cfg)
	if err != nil {
		return err
	}
	recorder, logger, err := p.openTrace(cfg)
	if err != nil {
		return err
	}
	agreement, err := p.openAgreement(cfg, kept, logger)
	if err != nil {
		return err
	}
	if err := p.checkDamage(kept, logger); err != nil {
		return err
	}
	if err := p.checkFounder(ctx, cfg, kept, agreement.Record.ID, logger); err != nil {
		return err
	}
	if err := p.holdBack(ctx, cfg, kept, logger); err != nil {
		return err
	}
	process, err := roster.New(cfg.Algorithm)
	if err != nil {
		return err
	}
	outdated := make(chan algo.Incarnation, 1)
	if p.member != nil {
		agreement.Disk = p.member.Attach(agreement.Disk, logger)
	}
	links, err := p.openPort(cfg, kept, agreement, p.linkConfig(kept, agreement.Record.ID, outdated, logger))
	if err != nil {
		return err
	}
	p.links, p.listen, agreement.Links = links, links.Addr(), links
	if p.isLocal() { // Its port changes at each start.
		p.advertise = p.listen
	}
	p.incarnation, p.since = kept.Incarnation(), time.Now()
	p.node, err = node.Start(node.Config{
		Setup:     p.setup(cfg, kept, agreement.Record),
		Algorithm: cfg.Algorithm,
		New:       process,
		Clock:     p.env.Clock,
		Memory:    kept,
		Volatile:  cfg.Dir == "" && p.env.Volatile,
		Transport: links,
		Agreement: agreement,
		Doubt:     p.doubt,
		Recorder:  recorder,
		Logger:    logger,

		ClockAhead: links.ClockAhead,
	})
	if err != nil {
		return errors.Join(err, links.Close())
	}
	p.watching.Go(func() { p.watch(outdated, cfg.Dir) })
	p.audit, p.label = audit.New(cfg.Name, cfg.Dir, logger), label.Default()
	seen := local{p.node, p.audit}
	p.openVoters(cfg)
	p.board = board.New(p.name, seen, links.Views(seen), p.voters.Unseen)
	p.openRecords()
	if p.member != nil {
		p.member.Start(p.voters)
	}
	if finder := cfg.finder(); finder != nil {
		if err := p.find(ctx, cfg, finder, logger); err != nil {
			p.board.Close()
			err = errors.Join(err, p.node.Close())
			p.watching.Wait()
			return err
		}
	}
	return nil
}

// openPort listens for the other peers.
func (p *Peer) openPort(cfg Config, kept env.State, a node.Agreement, links link.Config) (env.Network, error) {
	source, err := cfg.openTLS(len(p.addrs), links.Logger)
	if err != nil {
		return nil, err
	}
	if links.Called, err = p.keepEvidence(kept, a, links.Logger); err != nil {
		return nil, err
	}
	c := transport.Config{Config: links, Listen: cfg.Listen, Peers: p.places(), Certs: source, Dedicated: cfg.Tuning.Dedicated}
	if p.member != nil {
		c.Certs, c.Pins = p.member.Certs(), p.member
	}
	network, err := p.env.Listen(c)
	if err != nil {
		return nil, p.listenError(err)
	}
	if p.member == nil {
		cfg.warnPlainText(network.Addr(), links.Logger)
	}
	return network, nil
}

// linkConfig describes this incarnation to the links.
func (p *Peer) linkConfig(kept env.State, id algo.MemberID, outdated chan<- algo.Incarnation, logger *slog.Logger) link.Config {
	c := link.Config{
		Identity:    p.identity,
		Self:        p.name,
		Incarnation: kept.Incarnation(),
		Clock:       kept.Start(),
		ID:          id,
		Leases:      p.leases,
		Logger:      logger,
		Outdated: func(known algo.Incarnation) {
			select {
			case outdated <- known:
			default: // one is enough
			}
		},
		Seed: uint64(kept.Incarnation()),
	}
	if !p.identity.Open {
		c.Seeds = slices.Sorted(maps.Keys(p.places()))
	}
	return c
}

// identity is what all peers of the cluster must be told alike.
func (c *Config) identity(peers Peers) link.Identity {
	open := c.finder() != nil && roster.Leases(c.Algorithm) // peers without a vote come and go
	i := link.Identity{Cluster: c.Cluster, Algorithm: c.Algorithm, Open: open, TTL: c.TTL, Drift: c.Tuning.Drift}
	for _, name := range c.Voters {
		i.Members = append(i.Members, link.Member{Name: algo.PeerName(name), Votes: 1})
	}
	for name := range peers {
		if !slices.Contains(c.Voters, name) && (!i.Open || name != c.Name) {
			i.Members = append(i.Members, link.Member{Name: algo.PeerName(name)})
		}
	}
	slices.SortFunc(i.Members, func(a, b link.Member) int { return cmp.Compare(a.Name, b.Name) })
	return i
}

// places says where the peers are that are known beforehand.
func (p *Peer) places() map[algo.PeerName]string {
	places := make(map[algo.PeerName]string, len(p.addrs))
	for name, addr := range p.addrs {
		places[algo.PeerName(name)] = addr
	}
	return places
}

// setup says what this incarnation begins with.
func (p *Peer) setup(cfg Config, kept env.State, record membership.Record) algo.Setup {
	promises, good := p.promises(cfg, kept)
	memos, blank := kept.Memos()
	voters := p.identity.Voters()
	others := slices.Clone(voters)
	var adopted *algo.Configuration
	if record.Configuration.Version > 0 {
		adopted = &record.Configuration
		for _, m := range adopted.Members {
			others = append(others, m.Name)
		}
	} else {
		others = slices.AppendSeq(others, maps.Keys(p.places()))
	}
	slices.Sort(others)
	others = slices.DeleteFunc(slices.Compact(others), func(name algo.PeerName) bool { return name == p.name })
	return algo.Setup{
		Self:        p.name,
		Incarnation: kept.Incarnation(),
		Others:      others,
		Voters:      voters,
		Open:        p.identity.Open,
		TTL:         algo.Duration(p.identity.TTL),
		Linger:      algo.Duration(cfg.Tuning.Linger),
		Drift:       p.identity.Drift,
		Floor:       kept.Floor(),
		Bound:       kept.Bound(),
		Crashed:     cfg.Crashed || kept.Crashed(),
		Kept:        good,
		Promises:    promises,
		Memos:       memos,
		Blank:       blank,
		Damaged:     damage(kept) != "",
		CatchUp:     true,
		Doubts:      p.doubt != nil,

		Configuration: adopted,
		ID:            record.ID,
	}
}

// watch ends a peer whose incarnation is not the latest that the others have
// known: it might use fencing tokens a second time.
func (p *Peer) watch(outdated <-chan algo.Incarnation, dir string) {
	select {
	case <-p.node.Done():
	case known := <-outdated:
		if p.member != nil {
			p.node.Fail(fmt.Errorf("another peer already knows incarnation %d of this one, so the state directory is an old copy: "+
				"empty it, and join again with an invitation", known))
			return
		}
		// A directory takes its numbers from the wall clock only once, when it is made.
		advice := "wait until the wall clock is correct"
		if dir != "" {
			advice = "correct the wall clock first, then remove the directory"
		}
		p.node.Fail(fmt.Errorf("another peer already knows incarnation %d of this one, and each start must have a larger number: "+
			"the wall clock was set back, or the state directory is an old copy; %s. The clock has to be past %s",
			known, advice, time.UnixMicro(int64(known)).UTC().Format(time.RFC3339)))
	}
}

// openTrace returns who takes the peer's events: the trace, the log, the observer,
// some of them, or nobody; and the logger for everything else. Neither ever makes the peer wait
// for a log that takes no more.
func (p *Peer) openTrace(cfg Config) (trace.Recorder, *slog.Logger, error) {
	var recorders []trace.Recorder
	logger := slog.New(slog.DiscardHandler)
	if cfg.Logger != nil {
		log := trace.NewLog(cfg.Logger)
		p.release = append(p.release, log.Close)
		recorders = append(recorders, log)
		logger = log.Logger()
	}
	if cfg.TraceDir != "" {
		w, err := trace.Open(filepath.Join(cfg.TraceDir, cfg.Name+".ndjson"), trace.Options{
			Cap:     traceCap,
			OnError: func(err error) { logger.Error("the trace cannot be written", "error", err) },
		})
		if err != nil {
			return nil, nil, &ConfigError{"TraceDir", err}
		}
		p.release = append(p.release, w.Close)
		recorders = append(recorders, w)
	}
	if cfg.Observer != nil {
		recorders = append(recorders, observing{cfg.Name, cfg.Observer})
	}
	if len(recorders) == 0 {
		return nil, logger, nil
	}
	return trace.Tee(recorders...), logger, nil
}

// Name returns the peer's name.
func (p *Peer) Name() string { return string(p.name) }

// Addr returns the address that the peer listens on.
func (p *Peer) Addr() string { return p.listen }

// Close releases all locks that this peer holds, cancels its requests, and stops it.
// Calls that are waiting return ErrClosed, and so do later calls. The other peers go on
// while a majority of the voters is left. With the classic algorithms, they may have to
// wait until this peer is back.
//
// Close does not wait for code that is still in a critical section. It ends the
// contexts of all holds and lets other peers in. Stop that code, or wait for it, before
// you call Close.
//
// In a cluster that machines join by invitation, a voter without which the others would be no
// majority first lets a spare take the vote of a voter that is down. Close then takes up to 25
// seconds, or three times the TTL if that is longer.
func (p *Peer) Close() error {
	p.voters.HandOver()
	p.closing.Do(func() {
		p.member.Close()
		p.board.Close()
		errs := []error{p.node.Close()}
		p.watching.Wait()
		for _, release := range slices.Backward(p.release) {
			errs = append(errs, release())
		}
		p.closed = errors.Join(errs...)
	})
	return p.closed
}

// Done returns a channel that is closed when the peer stops, either because of Close or
// because of a fatal error. Err reports which. Close must be called in both cases.
func (p *Peer) Done() <-chan struct{} { return p.node.Done() }

// Err returns nil while the peer is running and ErrClosed after Close. If the peer
// stopped because of a fatal error, Err returns an error that wraps ErrClosed and gives
// the reason.
func (p *Peer) Err() error { return p.node.Err() }
