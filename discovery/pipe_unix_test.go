//go:build unix

package discovery_test

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/discovery"
)

// A peers file without an end is refused, like one that is too large.
func TestEndlessPeersFile(t *testing.T) {
	_, err := discovery.File("/dev/zero").Peers()
	if err == nil || !strings.Contains(err.Error(), "more than 1048576 bytes") {
		t.Errorf("got %v, want the limit", err)
	}
}
