// This program is a peer.
package main

import (
	"context"
	"log"

	"github.com/conchlock/conch"
)

func main() {
	p, err := conch.Join(context.Background(), conch.Config{})
	if err != nil {
		log.Fatal(err)
	}
	var locks conch.Locks = p
	log.Print(locks.Mutex("x").Do(context.Background(), func(context.Context, conch.Token) error { return nil }))
}
