package peer_test

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// These are mistakes of the runtime around package membership.
func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, test, in, old, new string }{
		{"A5: a voter answers although its disk is full", "FullDisk", "node/agreement/State.keep", "return false", "return true"},
		{"A6: an empty directory is a founder's", "WipedVoterMeetsOneThatWasAway", "optIn", "blank || !votes", "blank && !votes"},
		{"A6: a peer without the setting is a founder", "PeerWithoutTheSettingFollows", "Peer.openAgreement", "= membership.Nobody", "= algo.Founder"},
		{"A6: a second founder starts beside a cluster that has grown", "SecondInitIsRefused", "Peer.hearCalls", "alone || c.HasVote(p.name, algo.Founder)", "false"},
		{"A6: a second founder starts in version 0", "SecondInitIsRefused", "knowsAnother", "0 < h.Known", "false"},
		{"A6: a start before the second init hides the first founder", "SecondInitAfterAStart", "Peer.keepEvidence", "math.MaxInt64", "math.MaxInt64 & before"},
		{"A9: a managed directory starts without the setting", "VoterWithoutTheSetting", "Peer.openAgreement", "case a.Managed && !cfg.Managed:", "case false:"},
		{"A10: the bound is not raised", "CrashAfterNewTTL", "node/agreement/State.raiseBound", "needed <= s.bound", "true"},
		{"A10: the bound is lowered too soon", "CrashAfterNewTTL", "node/agreement/State.ShortenBound", "now < s.lapses || unsettled", "unsettled && false"},
		{"a list of jobs waits for no majority", "JobsWaitOnlyForVotersThatAreNeeded", "records/scan.askOthers", " && s.Node.Memos.Covers(pages)", ""},
		{"an empty disk counts for a list", "WipedVoterDoesNotVouchForRecords", "../../algo/relay/Process.Covers", "p.site.Informed(knows)", "p.site.Informed(knows) || p.site.Voters.Count(answered) > 1"},
		{"a voter without its vote counts for a list", "NoBackupFromAMinorityOfDisks", "../../algo/relay/Process.Covers", " && !p.site.Peers[v].Voteless", ""},
		{"a voter trusts its disk after a start", "JobStaysDoneAfterSnapshot", "Peer.setup", "CatchUp:     true", "CatchUp: false"},
		{"a majority is enough to catch up", "JobStaysDoneAfterSnapshot", "../../algo/relay/internal/voter/Store.catchUp", "s.site.Voters.All(", "s.site.Voters.Majority("},
		{"a removal that finds nothing writes nothing", "RemovalOutranksAFailedWrite", "records/Edit.within", "	err = h.Remember(", "if m, err := h.Recall(ctx); err == nil && len(m.Note())+len(e.Note) == 0 { return r, nil }\nerr = h.Remember("},
		{"former members are not stored", "FormerMembersAreRemembered", "node/agreement/State.keepFormer", "KeepFormer(s.former)", "KeepFormer(nil)"},
		{"former members are not passed on", "FormerMembersAreRemembered", "transport/link/Transport.learn", "len(h.Former) > 0", "len(h.Former) < 0"},
		{"a removed peer is answered", "RemovedMemberIsShutOut", "transport/Views.asked", "GetFrom())); err != nil {\n\t\treturn nil, status.Error(codes.PermissionDenied, err.Error())\n\t}\n\treturn *l", "GetFrom())); false {\n\t\treturn nil, err\n\t}\n\treturn *l"},
		{"a managed voter with a damaged note is taken for a new one", "DamagedNoteIsRepaired", "Peer.setup", `kept.Damage() != ""`, "false"},
		{"the others copy from a damaged voter", "NobodyCopiesFromADamagedVoter", "../../algo/relay/internal/voter/Store.copyMemos", " && !s.sources[v].damaged", ""},
		{"a recovered voter does not answer again", "RecoveredVoterAnswersAgain", "../../algo/relay/internal/voter/Store.answerAgain", "sent.blank && ", "sent.blank && s.site.Config == nil && "},
		{"the only voter drops a damaged note unasked", "OnlyVoterNeedsConsentToLoseANote", "Peer.checkDamage", "len(voters) > 1", "len(voters) > 0"},
		{"a stream keeps its heartbeat", "HeartbeatsFollowTheTTL", "transport/link/incoming.hello", "in.beat.Store(int64(beatOf(h.TTL)))", "in.beat.Store(int64(beatOf(t.cfg.TTL)))"},
		{"a voter that finds other voters claims to know all notes", "FewerVotersKeepNotes", "state/State.NoteVoters", "s.blank = s.blank || changed", ""},
		{"a voter in doubt lets new voters deny a note", "VotersWithoutNotesDoNotDenyThem", "../../algo/relay/internal/voter/Store.receiveFetch", "!s.site.Votes || s.doubts", "!s.site.Votes"},
		{"a restart ends the doubt", "VotersWithoutNotesDoNotDenyThem", "state/State.NoteVoters", "risk == nil || !slices.Contains(voters, self)", "true"},
		{"the holders of a note may all be removed", "VotersThatWouldLoseNotesAreRefused", "state/loss", "len(gone) > len(before)/2", "len(gone) > len(before)"},
		{"a former voter keeps its notes", "FormerVoterBringsNothingBack", "state/State.dropOutdated", "len(s.memos) == 0 ||", "true ||"},
		{"a former voter drops the only copies", "FormerVotersKeepTheOnlyCopies", "state/State.NoteVoters", " && len(s.memos) == 0", ""},
		{"a step counts before the notes are copied", "VotersThatWouldLoseNotesAreRefused", "state/State.NoteVoters", "!s.blank || !slices.Contains(voters, self) && !votesIn(last, self)", "true"},
		{"a former voter drops notes that it has not passed on", "FormerVoterKeepsWhatItHasNotPassedOn", "state/State.NoteVoters", " && !votesIn(last, self)", ""},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "^Test"+m.test+"$", "2m")
	}
}
