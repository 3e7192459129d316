package cmdjob

import (
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/sys/env"
)

// Patient returns a configuration with which client.Dial waits for an absent peer until its context ends.
// A program leaves that wait to Lock, but a command has another time limit and exit code for it.
// See env.Client.Waiting for the calls of waiting.
func Patient(cfg client.Config, waiting func(failure error, lockedOut bool)) client.Config {
	on := env.RealClient()
	if earlier := env.Open(&cfg); earlier != nil {
		on = *earlier
	}

	on.Waiting = waiting
	return env.On(cfg, on)
}
