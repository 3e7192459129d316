package cronplan

import (
	"errors"
	"testing"

	"github.com/conchlock/conch/internal/cron/crontab"
)

func TestSuccessResetsTheFailuresOfAlerts(t *testing.T) {
	f, err := crontab.Parse("shop", "tab", []byte("# conch: --everywhere\n* * * * * conch alerts -c ./send\n"), crontab.Host{})
	if err != nil {
		t.Fatal(err)
	}

	const results, broken = "xx.xxxx.x", "-----!!--"
	var lines AlertLines
	for i, result := range results {
		var err error
		if result == 'x' {
			err = errors.New("the ping has failed")
		}
		lines.Ended(f.Jobs[0], err)
		if got := len(lines.Broken(f)) > 0; got != (broken[i] == '!') {
			t.Errorf("after %s, the line is broken: %t", results[:i+1], got)
		}
	}
}
