package conch_test

import (
	"context"
	"log"
	"os"

	"github.com/conchlock/conch"
)

// Every replica of a service runs the same code at every start. The invitation is a reusable one
// from conch invite --reusable, or the file from conch invite --new-cluster.
func ExampleJoin_invitation() {
	invitation, err := os.ReadFile("/run/secrets/conch")
	if err != nil {
		log.Fatal(err)
	}
	peer, err := conch.Join(context.Background(), conch.Config{Dir: "/var/lib/billing/conch", Invitation: string(invitation)})
	if err != nil {
		log.Fatal(err)
	}
	defer peer.Close()
}
