package view

import (
	"testing"
	"time"
)

func TestExplain(t *testing.T) {
	now := time.Date(2026, 11, 28, 12, 0, 0, 0, time.UTC)
	since, soon := now.Add(-4*time.Minute), now.Add(3*time.Second)
	holder := Holder{Peer: "web2", Label: "deploy", Since: since, Deadline: soon}
	waiters := []Waiter{{Peer: "web4", WaitsFor: []string{"web1", "web2", "web3"}}}
	const blocked = "no majority: b and c are down"
	for _, c := range []struct {
		lock          Lock
		blocked, want string
	}{
		{Lock{Holder: &holder, Waiters: waiters}, "", "held by deploy for 4m, through peer web2"},
		{Lock{Holder: &Holder{Peer: "b", Label: "request 17", Host: "web1", Since: since}}, "", "held by request 17 on web1 for 4m, through peer b"},
		{Lock{Holder: &Holder{Peer: "b", Host: "web1", Since: since}}, "", "held by a client on web1 for 4m, through peer b"},
		{Lock{Holder: &holder}, blocked, "held by deploy for 4m, through peer web2; " + blocked},
		{Lock{Holder: &holder, Sharers: []Holder{holder, {}}}, "", "held by deploy for 4m, through peer web2, and by 1 other holder"},
		{Lock{Holder: &holder, Sharers: []Holder{holder, {}, {}}}, "", "held by deploy for 4m, through peer web2, and by 2 other holders"},
		{Lock{Holder: &Holder{Peer: "b", Since: since, Ended: "why"}}, "", "held for 4m, through peer b; that hold has ended, but is not released yet"},
		{Lock{Holder: &Holder{Peer: "b", Since: since, Silent: true}}, "", "held for 4m, through peer b; peer b does not answer"},
		{Lock{Holder: &Holder{Peer: "b", Since: since, Silent: true, Deadline: soon}}, "", "held for 4m, through peer b; peer b does not answer (its lease ends in 3s unless it is renewed)"},
		{Lock{Holder: &Holder{Peer: "b", Since: since, Share: "1"}, Waiters: []Waiter{{Share: "1"}, {Label: "prune", Host: "web1"}}}, "",
			"held for 4m, through peer b; prune on web1 waits for the whole lock, and later requests wait behind it"},
		{Lock{Holder: &Holder{Peer: "b", Since: since, Share: "1/3"}, Waiters: []Waiter{{Share: "2/3"}}}, "",
			"held for 4m, through peer b; another caller waits for 2/3 of the lock, and later requests wait behind it"},
		{Lock{Holder: &Holder{Peer: "b", Since: since, Share: "1/3"}, Waiters: []Waiter{{Share: "1/3"}}}, "", "held for 4m, through peer b"},
		{Lock{Lent: &Lent{Peer: "b", Until: soon}}, "", "possibly held through peer b, which does not answer (its lease ends in 3s unless it is renewed)"},
		{Lock{Waiters: waiters}, blocked, blocked},
		{Lock{Waiters: waiters}, "", "no holder is known; peer web4 is waiting for an answer from web1, web2 and web3"},
		{Lock{}, "", "no holder is known"},
	} {
		v := View{Locks: []Lock{c.lock}, Blocked: c.blocked}
		l := v.Lock("")
		if got := l.Explain(now); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
	v := View{Blocked: blocked}
	if l := v.Lock("not listed"); l.Explain(now) != blocked {
		t.Errorf("a lock that is not listed: %s", l.Explain(now))
	}
}

func TestExplainGivesNoEndForALiveReservation(t *testing.T) {
	now := time.Now()
	for want, r := range map[string]Reservation{
		"reserved by deploy until it is released or no longer renewed": {Label: "deploy", Renewed: now},
		"reserved until it is released or no longer renewed":           {Renewed: now},
		"reserved for another 4m by deploy":                            {Label: "deploy", Renewed: now.Add(-time.Minute)},
		"reserved for another 4m, and cannot be renewed":               {Renewed: now, Ended: "it was forced"},
	} {
		r.Until = now.Add(4 * time.Minute)
		if got := r.Explain(now); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
