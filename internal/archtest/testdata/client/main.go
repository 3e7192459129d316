// This program uses a peer through package client.
package main

import (
	"context"
	"log"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

func main() {
	c, err := client.New(client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	var locks conch.Locks = c
	log.Print(locks.Mutex("x").Do(context.Background(), func(context.Context, conch.Token) error { return nil }))
}
