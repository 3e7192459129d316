//go:build unix

package metrics_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/metrics"
)

func TestStateDirectoryIsRenamedAndDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		world, m := virtual.NewWorld(), metrics.New(metrics.Options{})
		cfg := conch.Config{Name: "a", Dir: filepath.Join(t.TempDir(), "a"), Observer: m}
		_, err := world.Init(t.Context(), cfg)
		check(err)
		peer, err := world.Join(t.Context(), cfg)
		check(err)
		defer func() { check(peer.Close()) }()
		want := func(troubles map[string]int) {
			t.Helper()
			<-time.After(15 * time.Second)
			var series []string
			for _, kind := range []string{"blank", "deleted", "disk_low", "failing", "moved"} {
				series = append(series, fmt.Sprintf("conch_store_trouble{kind=%q} %d", kind, troubles[kind]))
			}
			wantSeries(t, m, series...)
		}
		want(nil)
		check(os.Rename(cfg.Dir, cfg.Dir+".old"))
		want(map[string]int{"moved": 1})
		check(os.RemoveAll(cfg.Dir + ".old"))
		want(map[string]int{"deleted": 1})
	})
}
