package service

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// mistakes let programs do what no rule allows or mistreat silent ones, and the tests that must notice.
var mistakes = []struct{ what, tests, in, old, new string }{
	{"a session is anybody's", "OthersSession", "sessions.lookup", "!s.owner.Same(who)", "!s.owner.Same(who) && s.ended"},
	{"a session has no owner", "OthersSession", "sessions.open", "owner: a.access.who(ctx), ", ""},
	{"any lock can be taken", "RuleWords", "session.find", "	case r.denied:\n		return nil, nil, errDenied\n", ""},
	{"who waits gets in whatever the rules have become", "RulesChange", "session.answer", "!s.all.access.allows(s.owner, rules.Take, w.lock)", "false"},
	{"a holder that asks again is refused", "RulesChange", "session.find", "	if w := s.wishes[r.id]; w != nil {", "	if w := s.wishes[r.id]; w != nil && !r.denied {"},
	{"any holder can be asked", "RuleWords", "views.Ask", "steer(ctx, rules.Ask,", "steer(ctx, rules.See,"},
	{"any hold can be ended", "RuleWords", "views.End", "steer(ctx, rules.End,", "steer(ctx, rules.Ask,"},
	{"a view has all locks", "SeenLocks", "access.show", "set.Allowed(who, rules.See, l.Name)", "(set.Allowed(who, rules.See, l.Name) || set != nil)"},
	{"a status has all locks", "SeenLocks", "peers.Get", "!p.access.allows(who, rules.See, l.GetName())", "!p.access.allows(who, rules.See, l.GetName()) && l == nil"},
	{"strangers see the peers", "Stranger", "access.checkNamed", "a.rules().Named(who)", "(a.rules().Named(who) || a.rules() != nil)"},
	{"who watches goes on for ever", "UserAtSocket", "views.Watch", "		if err := v.sessions.access.checkLook(ctx, lock); err != nil {\n			return err\n		}\n		v.", "		v."},
	{"a certificate says nothing", "CertifiedProgram", "conn.identity", "c.who = certified(secure)", "_ = certified(secure)"},
	{"a peer passes for a program", "CertifiedProgram", "certified", "return rules.Peer(id.Name)", "return rules.Program(id.Name)"},
	{"a hold lapses before its lease ends", "TestSilentHolder", "session.lapses", "return w.told\n", "return w.told - 1e6\n"},
	{"the hold of any program lapses", "TestSilentWaiters", "session.lapses", "w.told != 0 && s.punctual", "w.told != 0"},
	{"a silent waiter gets its turn", "TestSilentWaiters", "session.answer", "case s.skips(w, now):", "case false:"},
	{"a renewal stands for a list that the program lacks", "TestListing", "session.abridge", "known == g.number && ", ""},
	{"a renewal stands for a hold that is gone", "TestListing", "listing.renewal", "len(leases) != len(g.groups)", "false"},
	{"a group gets its longest lease", "TestListing", "listing.renewal", "length < shortest.AsDuration()", "length > shortest.AsDuration()"},
	{"a stopping peer forgets its holders", "TestStopKeepsHolders", "sessions.find", "len(s.wishes) == 0", "true"},
}

// TestMistakes makes every mistake and demands that a test notices:
//
//	CONCH_TESTS=deep go test ./internal/service -run TestMistakes -v
func TestMistakes(t *testing.T) {
	t.Parallel()
	for _, m := range mistakes {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, m.tests, "1m")
	}
}
