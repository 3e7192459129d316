package conch

import (
	"errors"
	"io"
	"testing"

	"github.com/conchlock/conch/internal/peer"
)

func TestFromPeerKeepsJoinedErrors(t *testing.T) {
	failed := errors.Join(&peer.ConfigError{Field: "Discovery", Err: io.EOF}, io.ErrClosedPipe)
	err := fromPeer(failed)
	if invalid, ok := errors.AsType[*ConfigError](err); !ok || invalid.Field != "Discovery" {
		t.Errorf("%v has no ConfigError for Discovery", err)
	}
	if !errors.Is(err, io.EOF) || !errors.Is(err, io.ErrClosedPipe) || err.Error() != failed.Error() {
		t.Errorf("got %q, want %q", err, failed)
	}
}
