package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/lab/loopback"
)

func TestLostLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3)
		err := importRows(t.Context(), cluster.Client("a"), func(ctx context.Context, _ conch.Token, row int) error {
			if row == 4 {
				cluster.Cut("a")
				<-ctx.Done()
			}
			return context.Cause(ctx)
		})
		if !errors.Is(err, conch.ErrLost) {
			t.Errorf("got %v, want ErrLost", err)
		}

		var written []int
		err = importRows(t.Context(), cluster.Peer("b"), func(_ context.Context, _ conch.Token, row int) error {
			written = append(written, row)
			return nil
		})
		if err != nil || !slices.Equal(written, []int{4, 5, 6, 7, 8, 9, 10}) {
			t.Errorf("the next holder wrote %v, %v", written, err)
		}
	})
}

func TestTriesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3)
		var tokens []conch.Token
		err := importAll(t.Context(), cluster.Peer("a"), func(ctx context.Context, token conch.Token, _ int) error {
			if tokens = append(tokens, token); len(tokens) == 1 {
				cluster.Cut("a")
				<-ctx.Done()
				cluster.Heal()
			}
			return context.Cause(ctx)
		})
		if err != nil || len(tokens) != rows+1 || tokens[1] <= tokens[0] {
			t.Errorf("it wrote with the tokens %v, %v", tokens, err)
		}
	})
}

// As a peer with a directory, the worker remembers the import across a restart.
func TestAsPeer(t *testing.T) {
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	peers := filepath.Join(dir, "peers.txt")
	if err := os.WriteFile(peers, []byte("a "+addrs[0]), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{rows, 0} {
		written := 0
		err := run(t.Context(), []string{"--name", "a", "--peers-file", peers, "--dir", filepath.Join(dir, "a")}, func(context.Context, conch.Token, int) error {
			written++
			return nil
		})
		if err != nil || written != want {
			t.Errorf("it wrote %d rows, want %d: %v", written, want, err)
		}
	}
}

func TestWithoutPeer(t *testing.T) {
	t.Setenv("CONCH_ADDR", "unix:"+filepath.Join(t.TempDir(), "none"))
	if err := run(t.Context(), nil, nil); !errors.Is(err, client.ErrNoPeer) {
		t.Errorf("got %v, want ErrNoPeer", err)
	}
}
