package client_test

import (
	"testing"

	"github.com/conchlock/conch/internal/lab/longtest"
	"github.com/conchlock/conch/internal/lab/overlay"
)

// mistakes let a program believe in a hold for too long, or keep others from a lock that it
// has given back.
var mistakes = []struct{ what, tests, file, old, new string }{
	{"a session keeps its first TTL", "TestHoldsFollowTheTTL", "keepalive.go", "s.follow(ttl)", ""},
	{"a cluster is known only by its voters", "TestHoldOutlivesAllVoters", "keepalive.go", "c.peers.identify(answer.GetClusterId())", ""},
	{"an Unlock that was lost is forgotten", "TestUnheardUnlock", "release.go", "answer == nil || h.again", "h.again"},
	{"an expired hold is not given back", "TestExpiredHoldIsCancelled", "release.go", "h.leg.s.tellLater(h.farewell(true))", ""},
	{"a hold outlasts its lease", "TestCutOff", "hold.go", "length - slack(length)", "length + algo.Duration(time.Second)"},
	{"Unlock does not wait for a slow peer", "TestUnlockWaits", "release.go", "max(time.Duration(h.Until()", "min(time.Duration(h.Until()"},
	{"a writer goes on after an unanswered Downgrade", "TestLateDowngrade", "shares.go", "case uncertain, ctx.Err() != nil,", "case"},
	{"a refusal undoes an earlier Downgrade", "TestDowngradeRefusedElsewhere", "shares.go", "uncertain || !hadNoEffect(err)", "false"},
	{"a late note counts", "TestRandomLateCalls", "../internal/service/late.go", "sequence < o.sequence", "false"},
	{"a late note of an older program counts", "TestLateNote", "../internal/service/late.go", "upgrade < o.upgrade", "false"},
	{"a late Acquire takes the lock", "TestLateAcquire", "../internal/service/late.go", "known && asked <= last", "false"},
	{"a very late Acquire takes the lock", "TestLateAcquire", "../internal/service/late.go", "h.floor = h.nextFloor", ""},
	{"a lease counts after a gap", "TestEndOfMovedHold", "../internal/lease/lease.go", "if l.cause != nil {\n\t\treturn false\n\t}", "l.cause = nil"},
	{"the lease of an earlier carrier counts", "TestEarlierLegIsIgnored", "hold.go", "from != h.leg || ", ""},
	{"an earlier carrier ends the hold", "TestEarlierLegIsIgnored", "move.go", "l != h.leg || ", ""},
	{"a note goes to an earlier carrier", "TestHoldMoves", "memo.go", "err = do(ctx, l)", "err = do(ctx, &h.first)"},
	{"two moves have one number", "TestOnceMoves", "move.go", "old.move + 1", "1"},
	{"a downgraded hold is resumed as a writer", "TestHoldMoves", "shares.go", "h.keeps = share", ""},
	{"a reader moves without its note", "TestHoldMoves", "move.go", "h.readNote(ctx)", ""},
	{"a hold that was ended by force is resumed", "TestEndOfMovedHold", "hold.go", "if e.GetLetGo() {", "if true {"},
	{"a peer of another cluster takes over", "TestOtherCluster", "member.go", "!m.succeeds(*d.known)", "false"},
	{"one voter confirms a forced end", "TestForcedEndSticks", "../algo/relay/carried.go", "case m.Verdict != algo.Revoked:\n", "case true:\n\t\th.emit(algo.Output{Kind: algo.Voided, Token: h.ticket.Number, Ticket: new(h.ticket)})\n"},
	{"a voter takes a forced end for an unlock", "TestUnansweredUnlock", "../algo/relay/stubs.go", "case stub.Revoked:", "case false:"},
	{"Unlock gives up with its peer", "TestUnlockFindsAPeer", "release.go", `h.ticket != "" && !lost`, "false"},
	{"Unlock believes a peer that never had the hold", "TestUnlockAfterLostResume", "release.go", " && !answer.GetEnded()", ""},
	{"all programs of a crowded peer dial again and again", "TestCrowdMoves", "race.go", "if r.waits(running, turn) {", "if _ = turn; false {"},
	{"a hold spends its lease on a peer that hangs", "TestCrowdPassesHungPeer", "crowd.go", "h.Until().Sub(now))/part)", "h.Until().Sub(now))*part)"},
	{"sessions without holds dial a crowded peer early", "TestCrowdLetsHoldersGoFirst", "crowd.go", "len(s.holds) == 0 && len(s.over) == 0", "false"},
	{"a peer that is not ready holds up the race", "TestCrowdPassesUnreadyPeer", "open.go", "l.stage.Store(stageOpened)", ""},
	{"a lock is taken again after a forced end", "TestForcedBeforeTicket", "acquire.go", "(ctx), fault.ErrLetGo)", "(ctx), conch.ErrLost)"},
}

// TestMistakes makes every mistake and demands that a test notices:
//
//	CONCH_TESTS=deep go test ./client -run TestMistakes -v
func TestMistakes(t *testing.T) {
	t.Parallel()
	for _, m := range mistakes {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{File: m.file, Old: m.old, New: m.new}, m.tests, "1m")
	}
}
