package peer

import (
	"context"
	"log/slog"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/server/daemon"
)

// calmTime is how long a state has to last before narrate reports it.
const calmTime = 3 * time.Second

// narrate logs how the cluster is whenever that has changed, and which peers go down and come back.
func narrate(ctx context.Context, peer daemon.Observed, logger *slog.Logger) {
	n := narrator{down: make(map[string]bool)}
	pause := calmTime
	if peer.Status().Health.Local { // There are no other peers to wait for.
		pause = 0
	}
	for {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		changed := peer.PeersChanged()
		s := peer.Status()
		news, settled := n.news(&s, time.Now())
		for _, text := range news {
			logger.Warn(text)
		}
		if !settled {
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// narrator remembers what has been reported.
type narrator struct {
	down   map[string]bool
	health string
}

// news returns what is to be reported now. It is not settled while a peer has only just gone down.
func (n *narrator) news(s *conch.Status, now time.Time) (news []string, settled bool) {
	settled = true
	for _, p := range s.Peers {
		switch {
		case p.Up && n.down[p.Name]:
			delete(n.down, p.Name)
			news = append(news, p.Name+" is up again")
		case p.Up || n.down[p.Name]:
		case now.Sub(p.Since) < calmTime:
			settled = false
		default:
			n.down[p.Name] = true
			news = append(news, p.Name+" is down: "+p.Reason)
		}
	}
	health, text := "not ready", "not ready: "+s.Health.Reason // The reason may count seconds.
	if s.Health.Ready {
		health = s.Summary()
		text = "ready: " + health
	}
	if settled && health != n.health {
		n.health, news = health, append(news, text)
	}
	return news, settled
}
