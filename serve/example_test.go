package serve_test

import (
	"context"
	"log"
	"os"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/serve"
)

func ExampleJoin() {
	ctx := context.Background()
	invitation, err := os.ReadFile("/run/secrets/conch")
	if err != nil {
		log.Fatal(err)
	}
	cfg := conch.Config{Dir: "/var/lib/billing/conch", Invitation: string(invitation)}
	peer, err := serve.Join(ctx, cfg, serve.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer peer.Close()
}
