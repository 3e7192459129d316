package client

import "github.com/conchlock/conch/internal/env"

// This function lets package conchtest make clients, without adding to the API.
func init() { //nolint:gochecknoinits // See internal/env/hooks.go.
	env.NewClient = func(cfg any, on env.Client) (any, error) { return newClient(cfg.(Config), on) }
}
