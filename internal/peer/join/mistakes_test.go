package join_test

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

var mistakes = []struct{ what, test, in, old, new string }{
	{"any key is a member's", "OnlyListedKeysGetIn", "Member.Check", "id.Kind == certs.Peer && !c.Pins(algo.MemberKey, id.Name, key)", "false"},
	{"any key is a client's", "OnlyListedKeysGetIn", "Member.Check", "id.Kind != certs.Peer && !c.Pins(algo.ClientKey, id.Name, key)", "false"},
	{"a client gets in on the peers' port", "OnlyListedKeysGetIn", "Member.Accept", "certs.Peer)", "certs.Peer, certs.Program)"},
	{"a caller that is not listed gets the CA", "CompromisedRemoval", "Member.describe", "if !r.Listed {", "if false {"},
	{"the kind does not count for the CA", "OnlyListedKeysGetIn", "Member.describe", " && id.Kind == certs.Peer", ""},
	{"finding the CA in the chain is enough", "JoinerVerifiesTheWholeChain", "../../access/certs/IssuedBy", " && chain[0].CheckSignatureFrom(chain[1]) == nil", ""},
	{"any CA will do", "JoinerVerifiesTheWholeChain", "../../access/certs/IssuedBy", " || Fingerprint(chain[1].PublicKey) != ca", ""},
	{"a client can pose as the cluster", "JoinerVerifiesTheWholeChain", "../../access/certs/IssuedBy", "id.Kind == Peer", `id.Kind != ""`},
	{"a member recognizes others by the CA", "MemberTrustsNoServerForItsCA", "Member.askAll", "hasKey(other.Key)", "issuedBy(m.Configuration().CA)"},
	{"a used invitation guides a member", "MemberTrustsNoServerForItsCA", "Member.consider", " || given.ID() == m.keys.Invitation", ""},
	{"naming a member's key replaces an invitation", "ConnectBackProvesTheKey", "Member.admit", "c.Pins(algo.MemberKey, string(a.Name), proven)", "c.Pins(algo.MemberKey, string(a.Name), a.Key)"},
	{"the joiner's key is not proven", "ConnectBackProvesTheKey", "hasKey", "!= key", "== (algo.Key{})"},
	{"the cluster does not connect back", "RefusalsChangeNothing", "Member.admit", "m.connectBack(a); err != nil", "m.connectBack(a); false"},
	{"a stale member refuses a new invitation", "StaleMemberDoesNotRefuseANewInvitation", "Member.admit", "if !m.current() {", "if false {"},
	{"a stale member reports a removal", "NewMemberIsNotRemovedByAStaleOne", "reply.excludes", " && r.Version > c.Version", ""},
	{"a leaver does not wait for the voters", "LeaverWaitsForTheVoters", "Member.storedByVoters", "2*len(unaware) < len(voters)", "true"},
	{"a damaged key counts as a removal", "DamageChangesNothing", "keys.checkAgainst", "string(m.Name) == k.Name", "false"},
	{"a deleted key keeps its connections", "RemovalClosesConnections", "../transport/Transport.Adopt", "t.closeUnpinned()", ""},
	{"a compromised member makes the new CA", "CompromisedRemoval", "Member.Remove", "case self && compromised:", "case false:"},
	{"revoking everything keeps the CA", "RevokedFoundingFileExposesTheCA", "../voters/RevokeAll", "= newCA,", "= c.CA,"},
	{"a revoked founding file counts as harmless", "RevokedFoundingFileExposesTheCA", "exposesCA", "file.CA == c.CA", "false"},
	{"another member's keys count as a removal", "DamageChangesNothing", "keys.checkAgainst", "onDisk && ", "onDisk && false && "},
	{"the joiner does not save its key first", "InterruptedJoin", "joiner.joinAt", "if j.keys.State != Joining {", "if false {"},
	{"a lost state keeps its key", "Directory", "entrant.prepare", "old.State == Joining {", "old.State != Empty {"},
	{"a removed member starts again", "RemovedPeerSaysSo", "load", "case k.State == Removed:", "case false:"},
	{"a member starts without its keys", "Directory", "../Peer.openAgreement", "a.Record.Configuration.PinsKeys() != (p.Member != nil)", "false"},
	{"others can read the keys", "Directory", "Directory.WriteKeys", "0o600", "0o644"},
	{"a clone listens on all addresses", "CloneStops", "listenFor", "isIP(host)", `isIP(host) && false`},
	{"a copy takes the place of a member that runs", "CopyBesideTheOriginal", "Member.checkMove", "; answers {", "; answers && false {"},
	{"a copy takes the place of a member that another voter reaches", "CopyBehindABrokenLink", "Member.checkMove", ".Present > 0", ".Present < 0"},
	{"a copy vouches for its twin", "CopyDoesNotVouchForItsTwin", "Member.Vouch", "there.Process != m.process", "false"},
	{"a second mover overwrites the keys", "TwoProcessesMove", "mover.checkDisk", "err == nil &&", "false &&"},
	{"a copy does not look for its original", "CopyBesideTheOriginal", "mover.rejoin", "case replies[0].Version > 0:", "case false:"},
	{"a member is dialed where it calls from", "CopyBehindAPartition", "Member.hear", "range q.Vouched", "range append(q.Vouched, call)"},
	{"an operator vouches for a copy in sight", "CopyBehindAPartition", "Member.Vouch", "case vouchedFor &&", "case false &&"},
	{"a copy becomes the only voter", "CopyDoesNotBecomeTheOnlyVoter", "Member.checkVersion", "addr == nil", "addr == nil || true"},
	{"the only voter always moves", "OnlyVoterNeedsAnOperator", "mover.startAlone", "case m.unconfirmed:", "case false:"},
	{"an interface confirms a snapshot", "InheritedSettingsConfirmNothing", "mover.namesIP", " && !m.AdvertiseDetected", ""},
	{"a DNS name confirms a snapshot", "InheritedSettingsConfirmNothing", "mover.namesIP", " && isIP(host)", ""},
	{"the old address confirms a snapshot", "InheritedSettingsConfirmNothing", "mover.confirms", " && hostOf(m.addr) != hostOf(own.Addr)", ""},
	{"a wildcard confirms a snapshot", "InheritedSettingsConfirmNothing", "Host.misses", "addr == had", "false"},
	{"a snapshot starts beside its original", "OnlyVoterAsksItsAddress", "mover.askOriginal", "err == nil &&", "false &&"},
	{"a template confirms a snapshot", "TemplatesConfirmNothing", "mover.startAlone", " || m.isSetElsewhere(own)", ""},
	{"a known copy teaches through another", "StagingDoesNotTakeOver", "Member.askSome", "!m.trustsCallers()", "false"},
	{"a known copy passes on a confirmation", "KnownCopyConfirmsNothing", "Member.hear", "!m.trustsCallers()", "false"},
	{"another caller confirms a known copy", "NoCallerConfirmsAKnownCopy", "Member.hear", "!m.trustsCallers()", "m.ownKeys().isCopy(call.member())"},
	{"a mover does not store its second key", "MoveSurvivesCrashes", "mover.apply", "m.keys.write(m.Disk); err != nil", "error(nil); err != nil"},
	{"a mover keeps its state", "MoveOfADirectory", "../state/Reenter", "_, err := emptyMemos(tx)", "var err error"},
	{"a founder does not listen first", "NoFoundingWhileOldPeersCall", "vacancy.awaitQuiet", "c != nil &&", "c != nil && false &&"},
	{"a founder votes without waiting", "FounderOutwaitsEarlierLeases", "../Peer.holdBack", "max(wait, rest)", "min(wait, rest)"},
	{"a founder never abstains", "OnlyLocalStartsAtOnce", "../Peer.foundersWait", " && kept.Bound() == 0", ""},
	{"the name of a member that runs is free", "DeadMemberBlocksNothing", "../voters/Survey.DeadKeys", "s.Dead(m.Name)", "true"},
	{"every founder is local", "NoFoundingWhileOldPeersCall", "Found", "if e.Local {", "if true {"},
	{"a local cluster votes at once after a crash", "LocalAbstainsOnlyAfterACrash", "../Peer.promises", " && !kept.Crashed()", ""},
	{"a local cluster votes at once after an earlier one has ended", "LocalAbstainsAfterItsPredecessorHasEnded", "Reuse", "if info.Local {", "if false {"},
	{"every cluster votes at once after a reboot", "OnlyLocalStartsAtOnce", "../Peer.promises", "p.isLocal() && ", ""},
	{"a local cluster invites", "LocalAdmitsNoMachines", "Member.Invite", "m.Configuration().Local()", "false"},
	{"a local cluster listens where it is told", "LocalStaysOnTheLoopback", "entrant.checkLocal", "e.refuseAddresses()", "nil"},
	{"an earlier release runs a local cluster", "LocalFormat", "keys.write", "statedir.LocalFormat", "statedir.KeysFormat"},
	{"a local cluster claims no directory", "LocalRunsOnOneMachine", "../Peer.openState", "p.isLocal()", "false"},
	{"a claim keeps no machine out", "LocalRunsOnOneMachine", "../state/checkClaim", "thisMachine().is(owner)", "true"},
	{"a founder does not hear TLS", "InitHearsOldPeers", "vacancy.answer", "[]string{linkProtocol}", `[]string{""}`},
	{"a silent host counts as empty", "FoundingFile", "joiner.round", "if g.err != nil {", "if false {"},
	{"every host founds", "OnlyTheFirstHostFounds", "joiner.round", " || answers[0]().key != j.keys.Key.fingerprint()", ""},
	{"an old file founds", "OldFileFoundsNothing", "joiner.outdated", "age.Abs() >= foundingTime", "age < 0"},
	{"one machine answers for two hosts", "OneMachineDoesNotAnswerForAnother", "joiner.foundFromFile", "; twice {", "; twice && false {"},
	{"a member without its state founds", "MemberWithoutItsStateFile", "Found", "e.former.State == Joined", "false"},
	{"a member without its state founds from a file", "MemberWithoutItsStateFile", "joiner.foundFromFile", "j.former.State == Joined", "false"},
	{"a second process overwrites the keys", "SecondProcessKeepsTheKeys", "entrant.save", "case used:", "case used && false:"},
	{"strangers put a member in debt", "StrangersDoNotLockMembersOut", "gate.account", "case g.known[ip]:", "case false:"},
	{"a joiner's incarnation ignores the version", "RejoinWithWrongClock", "../state/JoinerNumbers", "r.Configuration.Version<<24 + uint64(r.ID)%(1<<20)", "0"},
	{"a restore ahead of the clock forgets the later tokens", "RestoreAheadOfClock", "../records/RestoreAll", "if ahead {", "if false {"},
	{"a joiner's tokens follow its clock", "RejoinWithWrongClock", "../state/enter", "put(b, keyFloor, uint64(floor))", "put(b, keyFloor, uint64(floor)+uint64(wall.UnixMicro()))"},
	{"strangers take any number of connections", "IdleStrangersAreBounded", "gate.enter", "len(g.strangers) >= maxStrangers", "false"},
	{"a stranger gets any number of handshakes", "BusyStrangersAreBounded", "gate.enter", "g.debts[s.host].Sub(now) > maxDebt", "false"},
	{"a stranger sends any number of bytes", "BusyStrangersAreBounded", "gate.enter", "budget: strangerBytes", "budget: -1"},
}

func TestMistakes(t *testing.T) {
	for _, m := range mistakes {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "^Test"+m.test+"$", "3m")
	}
	markMistakes(t)
}
