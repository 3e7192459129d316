package algotest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/internal/lab/sim"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// These parts of scripts concern the hold of program 1.
const (
	ticketAtD = "request d; run; program 1 issue d; run; + issues the ticket;"
	moveToE   = "program 1 move e; program 1 arrive e;"
	movedToE  = moveToE + "run; + carries hold 1;"
	writeAtE  = "program 1 write; program 1 arrive e; run; + has written;"
	unlockAtE = "program 1 unlock; program 1 arrive e; run;"
)

// deferredAtB has a reader with a ticket at d. Voter b does not know it, and has voted for e, which has died.
const deferredAtB = "late d-b; request d 1/2; run; program 1 issue d; run 30s;" +
	"late d-b e-a e-c; request e; run; restart e; run; lose d b; late;"

// twoWait has the voter a inside, while the guests d and e wait for a share.
const twoWait = "request a; run; request d 1/3; run; request e 1/3; run;"

// scripts are scenarios of relay that are too long to be recorded word for word. The voters
// are a, b and c. "+ text" demands that the command before it has told the text, and
// "- text" that it has not.
var scripts = map[string]string{
	"a ticket needs a majority":   "request a; run; late a-b a-c; program 1 issue a; - issues the; run; - issues the; late; run; + issues the ticket",
	"a carrier renews early":      ticketAtD + "run 3s; + may stay",
	"the earlier carrier lets go": ticketAtD + moveToE + "run; + resumed the hold elsewhere",
	"it misses the news of the move": ticketAtD + "late a-d b-d c-d;" + movedToE + "lose a d; lose b d; lose c d; contact all; late;" +
		"run 3s; + resumed the hold elsewhere",
	"a move replaces one at that peer": ticketAtD + movedToE + moveToE + "run; + resumed the hold elsewhere",
	"a move counts once":               ticketAtD + movedToE + "program 1 repeat e; + superseded",
	"a ticket ends with its lease":     ticketAtD + movedToE + "program 1 let-go e; run 13s; program 1 repeat e; run; + of hold 1: unknown",
	"stubs survive clean stops":        ticketAtD + "program 1 let-go d; replace a; replace b; replace c; run;" + movedToE,
	"one voter has missed the ticket":  "late d-a;" + ticketAtD + "program 1 move a; program 1 arrive a; run; + carries hold 1",
	"a program outlives a clean stop":  ticketAtD + "replace d; wipe a; wipe b; wipe c; wipe e; request b; run; - enters; run 13s; + enters",

	"a voter hears of a moved release from another": ticketAtD + movedToE + "down e c; late e-c; program 1 unlock; program 1 arrive e;" +
		"deliver e a; deliver a c; late e-c b-a a-b; request a; run; + enters",
	"a downgrade after a move is not passed on": ticketAtD + movedToE + "lose c e; late e-c c-e; down e c;" +
		"program 1 downgrade 1/2; program 1 arrive e; deliver e a; deliver e b; deliver a e; deliver b e;" +
		"deliver e a; deliver e b; deliver a e; deliver b e; + sends release; deliver e a; - sends release",
	"a carrier lets go and forgets the lock": "request d 1/2; run; program 1 issue d; run;" + movedToE +
		"run 40s; program 1 let-go e; request b; run; - enters; run 20s; + enters",
	"an answer to the move before": "request d 1/2; run; program 1 issue d; run;" + moveToE + "late c-e; run;" + moveToE +
		"deliver e a; deliver e b; deliver a e; deliver b e; late e-b e-c; run; - carries hold; late; run; + carries hold 1",
	"quick moves stay behind the wall clock": ticketAtD + strings.Repeat(movedToE, 3) +
		"program 1 let-go e; program 1 move d; program 1 arrive d; run 2ms; program 1 unlock; program 1 arrive d; run;" +
		"request b; run; + enters; wipe a; wipe b; wipe c; request e; run 13s; + enters",
	"a late write arrives during a move": ticketAtD + "program 1 write;" + moveToE +
		"deliver e a; deliver e b; late e-a e-b e-c; run; program 1 arrive d; run; late; run; + carries hold 1;" +
		writeAtE + unlockAtE + "request b; run 13s; read b; + sees 2",
	"late writes reach one voter": ticketAtD + "late d-a d-b e-c;" + strings.Repeat("program 1 write; program 1 arrive d;", 300) + "run;" +
		movedToE + writeAtE + "late;" + unlockAtE + "request c; run 30s; read c; + sees 301",

	"a sharer stops with the token": "request d 1/2; run; request e 1/2; run; release e; stop e; run; replace e; run;" +
		"request b 1/2; run; + enters; release b; request b; run 30s; - enters",
	"a sharer stops after the token has left": "request a 1/2; run; request b 1/2; run; release a; replace a; deliver a b; run;" +
		"release b; request b; + enters",
	"a carrier stops while its sharer is inside": "request a 1/2; run; program 1 issue a; run; request b 1/2; run; replace a; deliver a b; run;" +
		"release b; request b; - enters",
	"a peer stops after a crash": "request a 1/2; run; request b 1/2; run; restart a; run; request a 1/2; cancel a; run; replace a;" +
		"deliver all; run; release b; request b; run; - enters",
	"a token reaches a peer that has stopped": "request a; run; request d; run; late a-d d-a; release a; + hands the token; stop d; late; run;" +
		"replace d; request b; run; + enters",
	"a voter learns of a release after its restart": ticketAtD + "stop c; run; program 1 unlock; program 1 arrive d; run; restart d;" +
		"replace c; run; stop b; request a; run; + enters",
	"a kept release names its sharers": "request d 1/2; run; request e 1/2; run; release e; stop b; stop c; run; stop e; run;" +
		"replace b; replace c; run; late a-b; request b; run; - enters; release d; run; + enters",
	"a guest hears a carrier leave before the voters know of its token": "request d 1/2; run; program 1 issue d; run; request e; late e-a e-b e-c;" +
		"deliver e a; deliver e b; deliver e c; run; + d receives wait; program 1 unlock; program 1 arrive d; run; + enters",
	"a kept release forgets a sharer whose time has ended": "request d 1/2; run; request e 1/2; run; release e; stop c; run; stop e; run;" +
		"restart d; run 11s; replace c; run; request c; run 4s; + enters",
	"a kept release forgets a sharer whose peer has stopped": "request d 1/2; run; request e 1/2; run; release e; stop c; run; stop e; run;" +
		"release d; stop d; run; replace d; run; replace c; run; request c; run; + enters",
	"a deferred STAY outlives its carrier":        deferredAtB + "run 11s; restart d; run 1500ms; request b; run; - enters",
	"a deferred STAY gives a dead sharer no time": deferredAtB + "run; late d-a d-b d-c a-d b-d c-d; run 12100ms; request b; run 1s; + enters",
	// The reader d relies on the votes of a and c, and the writer e gets that of b.
	"a voter that stops hears an unknown sharer": "late d-b e-d; request d 1/2; run; program 1 issue d; run; request e; run;" +
		"stop b; late e-d; run 3s; + b receives stay; replace b; run 30s; - enters",

	"sharers are admitted together": twoWait + "release a; + admits; - hands the token; run; + d receives admit; + e receives admit",
	"a guest lets a voter admit them": "request e; run; request d 1/3; run; request b 1/3; run; release e; + hands the token to a voter;" +
		"run; + d receives admit",
	"no sharer is admitted past a writer": twoWait + "request b; run; request c 1/3; run; release a; run; - c receives admit;" +
		"release d; release e; run; + enters; status; + b is inside; - c is inside",
	"the token waits for the answer to ADMIT": twoWait + "request b; run; late a-d; release a; - hands the token; run; - hands the token; late; run; + hands the token",
	"a WAIT overtakes ADMIT": twoWait + "request b; run; late a-d; release a; run; release e; run 4s; + enters;" +
		"late; run; + does not use the number; release b; run; status; + d is inside",
	"an admitted sharer sees the memo": twoWait + "write a; run; release a; run; read d; + sees 1",
	"an admitted sharer moves": twoWait + "release a; run; program 1 issue d; run; + issues the ticket; release e;" + moveToE +
		"run; + carries hold; request b; run 30s; - enters;" + unlockAtE + "+ enters",

	"an owner uses the numbers of a lost disk": "late d-c; request d; run; wipe b; late d-a d-b d-c a-e e-d;" +
		strings.Repeat("release d; request d;", 100) + "run 13s; request e; run; + enters",
	"a second sharer waits for the memo": "request a; run; write a; release a; request a 1/2; run; release a; request a; run 20s;" +
		"write a; release a; request a 1/2; request b; deliver b a; read a; run; + sees 2",
	"voters take long to confirm the memo": "request a; run; write a; release a; request a 1/2; read a; request b;" +
		strings.Repeat("deliver all; pass 3s; wake all;", 4) + "run; + sees 1",
}

func TestScripts(t *testing.T) {
	const cluster = "algorithm relay; ttl 12s; memos kept; wall clock; voters a b c; peers a b c d e; run;"
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) { playScript(t, cluster+script) })
	}
	t.Run("an empty memo is read without delay while a voter is late", func(t *testing.T) {
		playScript(t, "algorithm relay; ttl 12s; memos kept; memos removed; peers a b c; run; late c-a; request a; run;"+
			"write a; run; write a; run; release a; request a; read a; run; + sees")
	})
	// The token dies with f. Then voter a hears only from d, and b only from e, and f gets the votes of these two.
	t.Run("each vote names another sharer", func(t *testing.T) {
		playScript(t, "algorithm relay; ttl 12s; voters a b c; peers a b c d e f; run; request d 1/2; run; request e 1/2; run;"+
			"request f; run; restart f; run; late d-b e-a c-f; run 40s;"+
			"request f 1/2; run; status; + d is inside; + e is inside; - f is inside; release d; run; + enters")
	})
	t.Run("a later caller takes over an admitted request", func(t *testing.T) {
		playScript(t, "algorithm relay; ttl 12s; locks x x+; peers a b c; run; request a x; run; request b x 1/3; request c x 1/3; run;"+
			"late a-b; release a x; run; request b x+ 1/3; cancel b x+; late; run; + does not use the number; status; + x: b is inside")
	})
}

// A sharer may stay uncertain of the memo if the token leaves before its owner hears that a voter has
// recovered, as in the scenario recovered-voter. Some of these runs have that race, and in the others
// the simulator demands the memo.
func TestVoterRecovers(t *testing.T) {
	const script = "algorithm relay; ttl 5s; parts 2; memos kept; wall clock; peers a b c d e; run;" +
		"request a; run; write a; run; release a; run 6s; restart b; restart d; restart e; wipe c;" +
		"load seed=%d delay=30ms..150ms work=50ms hot=100 leases=true cut=a-b,b-a,a-e,e-a,b-d,d-b,d-e,e-d"
	for seed := range longtest.Rounds(5, 30, 100) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { playScript(t, fmt.Sprintf(script, seed)) })
	}
}

// The majority of a needs the voter c, which has lost its disk. But a knows the memo, and c can store it,
// so no sharer may stay uncertain.
func TestBlankVoterConfirmsKnownMemo(t *testing.T) {
	const script = "algorithm relay; ttl 5s; parts 2; memos kept; wall clock; peers a b c d; run;" +
		"request a; run; write a; run; release a; run 6s; restart b; restart d; wipe c;" +
		"load seed=%d delay=30ms..150ms work=50ms hot=100 leases=true cut=a-b,b-a"
	for seed := range longtest.Rounds(5, 20, 40) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { playScript(t, fmt.Sprintf(script, seed)) })
	}
}

// playScript plays commands that are separated by semicolons.
func playScript(t *testing.T, script string) {
	t.Helper()
	s := sim.Scenario{Algorithms: roster.New, Invariant: together}
	var told string
	for line := range strings.SplitSeq(script, ";") {
		word, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		if word == "+" || word == "-" {
			if strings.Contains(told, text) != (word == "+") {
				t.Fatalf("%q does not hold for:\n%s", line, told)
			}
			continue
		}
		var err error
		if told, err = s.Exec(line); err != nil || strings.Contains(told, "BROKEN") {
			t.Fatalf("%s: error %v\n%s", line, err, told)
		}
	}
}
