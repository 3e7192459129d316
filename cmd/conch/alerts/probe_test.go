package alerts

import (
	"testing"
	"time"

	"github.com/conchlock/conch/internal/sys/env"
)

func TestOneMessageForAFirewallAgainstNewConnections(t *testing.T) {
	inSite(t, func(s *site) {
		delay := func(d time.Duration) {
			env.Open(s.Cluster).DelayNewCalls("a", "c", d)
			env.Open(s.Cluster).DelayNewCalls("c", "a", d)
		}
		delay(time.Hour)
		time.AfterFunc(minute, func() { delay(0) })
		s.round("abc", "")

		delay(time.Hour)
		s.once("abc", "NEW: voter c does not answer a new call from a within 8s: .*firewall.*"+seen)
		delay(0)
		s.once("cba", "OVER: this problem has ended: voter c does not answer a new call from a within 8s"+seen)
	})
}
