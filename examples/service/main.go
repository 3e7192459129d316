// Command service shows a service that embeds a peer. All instances answer requests; one of
// them at a time collects the data, and when it ends, another goes on.
//
// Make one invitation that names the machines, copy it to each of them, and start the service there:
//
//	conch invite --new-cluster 10.0.0.1 10.0.0.2 10.0.0.3 >invitation
//	service --invitation-file invitation --dir /var/lib/service/conch --http :8080
//
// The page docs/embed.md runs three instances on one machine.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/serve"
)

func main() {
	name := flag.String("name", "", "this instance's name in the cluster (default: the host name)")
	dir := flag.String("dir", "conch", "this instance's state directory")
	invitationFile := flag.String("invitation-file", "invitation", "the file with the invitation")
	advertise := flag.String("advertise", "", "where the others reach this instance (default: found by itself)")
	addr := flag.String("http", "127.0.0.1:8080", "where to answer requests")
	flag.Parse()
	invitation, err := os.ReadFile(*invitationFile)
	if err != nil {
		log.Fatal(err)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cfg := conch.Config{Name: *name, Dir: *dir, Invitation: string(invitation), Advertise: *advertise}
	peer, err := serve.Join(ctx, cfg, serve.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer peer.Close() // gives the lock back, so that the next instance need not wait
	log.Printf("%s has joined; see http://%s", peer.Name(), *addr)
	s := &service{peer: peer.Peer}
	server := http.Server{Addr: *addr, Handler: s}
	context.AfterFunc(ctx, func() { server.Close() })
	go s.collect(ctx, time.Second)
	log.Print(server.ListenAndServe())
}

// service is one instance.
type service struct {
	peer      *conch.Peer
	collected atomic.Int64 // how often this instance has collected
}

// collect collects at intervals, whenever this instance holds the lock, until ctx ends.
func (s *service) collect(ctx context.Context, every time.Duration) {
	for ctx.Err() == nil {
		hold, err := s.peer.Mutex("collector").Lock(ctx, conch.WithLabel("collects"))
		if err != nil {
			return // ctx has ended, or the peer
		}
		// Check the hold after each pause: a process that was frozen finds its timer due, too.
		for hold.Context().Err() == nil && ctx.Err() == nil {
			s.collected.Add(1)
			select {
			case <-time.After(every):
			case <-hold.Context().Done(): // the lock is lost: another instance may go on
			case <-ctx.Done():
			}
		}
		hold.Unlock()
	}
}

// ServeHTTP says who collects, as every instance knows.
func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	seen, err := s.peer.Look(r.Context(), "collector")
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	who := "nobody"
	if l := seen.Lock("collector"); l.Holder != nil {
		who = l.Holder.Peer
	} else if l.Lent != nil || seen.Incomplete != "" {
		who = "perhaps a peer that does not answer"
	}
	fmt.Fprintf(w, "%s collects; %s has done it %d times\n", who, s.peer.Name(), s.collected.Load())
}
