package voters

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
)

// reachTime is how long a change waits for links on demand before it takes their peers for down.
const reachTime = 2 * time.Second

// reach keeps links to some peers until stop is called. Two peers without a
// vote have none otherwise, and the plan depends on whether these peers run.
func (c *Cluster) reach(ctx context.Context, names ...algo.PeerName) (stop func()) {
	names = slices.DeleteFunc(names, func(name algo.PeerName) bool { return name == "" })
	ctx, cancel := context.WithCancel(ctx)
	c.link(ctx, reachTime, names)
	var keeps sync.WaitGroup
	keeps.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-c.Node.Peers.Changed(): // A step may have added one of them, or taken a vote.
			case <-time.After(time.Duration(c.Node.TTL())):
			}
			c.link(ctx, 0, names)
		}
	})
	return func() {
		cancel()
		keeps.Wait()
	}
}

// link asks for links to some peers, which then last for more than a TTL, and waits a while for them.
func (c *Cluster) link(ctx context.Context, within time.Duration, names []algo.PeerName) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	c.Node.Peers.Reach(ctx, names...)
	_ = c.await(ctx, func(s *Survey) bool { // A peer that is too late counts as down.
		return !slices.ContainsFunc(names, func(name algo.PeerName) bool { return s.Peers[name].Connecting })
	})
}

// awaitLinks returns a survey and its plan. It waits up to a TTL while the plan blames a link, because
// links also seem broken just after a member has started or stopped.
func (c *Cluster) awaitLinks(ctx context.Context, plan plan) (*Survey, []Step, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, time.Duration(c.Node.TTL()), errLate)
	defer cancel()
	s := c.Survey()
	steps, refused := plan(*s)
	if !blamesLink(refused) {
		return s, steps, refused
	}
	err := c.await(ctx, func(now *Survey) bool {
		s = now
		steps, refused = plan(*s)
		return !blamesLink(refused)
	})
	if err != nil && !errors.Is(err, errLate) {
		return s, nil, err
	}
	return s, steps, refused
}
