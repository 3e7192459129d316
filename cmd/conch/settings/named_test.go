package settings

import (
	"context"
	"testing"
)

func TestIsOneMachine(t *testing.T) {
	hosts := map[string][]string{"web1": {"192.0.2.1"}, "dual": {"192.0.2.1", "2001:db8::1"}, "all": {"192.0.2.1", "192.0.2.2"}}
	lookUp := func(_ context.Context, host string) ([]string, error) { return hosts[host], nil }
	for list, want := range map[string]bool{
		"unix:/a.sock": true, "localhost:7420": true, "web1:7420": true, "dual:7420": true,
		"all:7420": false, "unknown:7420": false, "web1:7420,dual:7420": false, "unix:/a.sock,web1:7420": false,
	} {
		if got := isOneMachine(t.Context(), list, lookUp); got != want {
			t.Errorf("%s: got %t", list, got)
		}
	}
}
