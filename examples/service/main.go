// Command service shows a service that embeds a peer. All instances answer requests; one of
// them at a time collects the data, and when it ends, another goes on.
//
//	service --name a --http :8081 --peer a=10.0.0.1:7400 --peer b=10.0.0.2:7400 --peer c=10.0.0.3:7400
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch"
)

func main() {
	cfg := conch.Config{Peers: conch.Peers{}}
	flag.StringVar(&cfg.Name, "name", "", "this instance's name")
	flag.Func("peer", "an instance, NAME=HOST:PORT; once for each", func(text string) error {
		name, addr, found := strings.Cut(text, "=")
		if !found {
			return fmt.Errorf("write NAME=HOST:PORT")
		}
		cfg.Peers[name] = addr
		return nil
	})
	addr := flag.String("http", "127.0.0.1:8080", "where to answer requests")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	peer, err := conch.Join(ctx, cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer peer.Close() // gives the lock back, so that the next instance need not wait
	s := &service{peer: peer}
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
		for held := true; held; {
			s.collected.Add(1)
			select {
			case <-time.After(every):
			case <-hold.Context().Done(): // the lock is lost: another instance may go on
				held = false
			case <-ctx.Done():
				held = false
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
