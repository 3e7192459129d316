package memo_test

import (
	"strings"
	"testing"
	"time"
)

func TestSecondInstallationIsWarned(t *testing.T) {
	const shop = "www@web1 (process 7, /srv/shop/console)"
	long := strings.Repeat("/directory", 10) + ")"
	for _, c := range []struct {
		first, second string
		after         time.Duration
		warned        bool
	}{
		{shop, "www@web1 (process 8, /srv/blog/console)", time.Second, true},
		{shop, "blog@web1 (process 8, /srv/shop/console)", time.Second, true},
		{shop, "www@web1 (process 8, /srv/shop/console)", time.Second, false},
		{shop, "www@web2 (process 8, /srv/blog/console)", time.Second, false},
		{shop, "root@web1 (process 8, ./console)", time.Hour, false},
		{"root@web1 (process 8, ./console)", shop, -time.Hour, false},
		{"build-1 from " + shop, "build-2 from " + shop, time.Second, false},
		{"www@web1 (process 999, " + long, "www@web1 (process 1000, " + long, time.Second, false},
		{shop, "web1", time.Second, false},
	} {
		l, s := newLock(t), once("k", 0)
		s.By = c.first
		l.try(s, friday(), 0)
		s.By = c.second
		if v := l.try(s, friday().Add(c.after), 0); v.Runs() || (len(v.Warnings) == 1) != c.warned {
			t.Errorf("%s, and %v later %s: %+v", c.first, c.after, c.second, v)
		}
	}
}
