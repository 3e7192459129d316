package main

import (
	"fmt"
	"time"

	"github.com/conchlock/conch/bench/internal/floor"
)

// distantFloor is the floor between two sites. All times are given in its round trips.
type distantFloor struct {
	network *network
	server  *process
	stream  *floor.Stream
}

func startFloor(trip time.Duration) (*distantFloor, error) {
	server, err := startSelf("", "floor")
	if err != nil {
		return nil, err
	}
	var addr string
	if _, err := fmt.Fscanln(server.out, &addr); err != nil {
		return nil, err
	}
	f := &distantFloor{network: newNetwork(trip), server: server}
	if err := f.network.expose(addr); err != nil {
		return nil, err
	}
	f.stream, err = floor.Dial(f.network.from(elsewhere, []string{addr})[0])
	return f, err
}

func (f *distantFloor) stop() {
	f.stream.Close()
	f.server.stop()
	f.network.close()
}

// roundTrip measures for a moment.
func (f *distantFloor) roundTrip() (time.Duration, error) {
	var times []time.Duration
	for end := time.Now().Add(300 * time.Millisecond); time.Now().Before(end); {
		began := time.Now()
		if err := f.stream.RoundTrip(); err != nil {
			return 0, err
		}
		times = append(times, time.Since(began))
	}
	return quantile(times, 0.5), nil
}
