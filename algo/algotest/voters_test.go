package algotest_test

import (
	"fmt"
	"strings"
	"testing"
)

// These parts of scripts begin a managed cluster.
const (
	soleA  = "voters a; peers a b c d; run;"
	abcOf5 = "voters a b c; peers a b c d e; run;"
	abcdOf = "voters a b c d; peers a b c d e; run;"
	allOf6 = "voters a b c d e; peers a b c d e f; run;"
)

// choose lets the next version be chosen.
func choose(what string) string { return "answer all; change " + what + ";" }

// change lets all peers adopt it, too.
func change(what string) string { return choose(what) + "adopt all; run;" }

// settled waits after a change until the next one may follow, with a TTL of 12 s.
func settled(what string) string { return change(what) + "run 13s;" }

// keepsHold runs for some time, during which no hold may be lost.
func keepsHold(d string) string { return "run " + d + "; - loses;" }

// votersScripts are like scripts, and show the rules of docs/internals/voters.md at work.
var votersScripts = map[string]string{
	"V1 one hold outlasts all voters": "voters a b c; peers a b c d e f g; run; request g; run; write g; run;" +
		change("vote d") + keepsHold("13s") + change("vote e 48s") + keepsHold("13s") + change("vote f") + keepsHold("49s") +
		change("unvote a 12s") + keepsHold("49s") + change("unvote b") + keepsHold("49s") + change("unvote c") + keepsHold("13s") +
		"release g; run 4s; late a-d b-d c-d g-d; request d; run; read d; + sees 1",
	"V2 a voter settles when the old leases are over": abcOf5 + change("vote d") +
		"run 12s; answer all; - is ready; run 1s; answer all; + a is ready",
	"V2 the wait begins when a majority has adopted": abcOf5 + choose("vote d") + "adopt a; adopt e; run 13s; answer all; - is ready",
	"V2 a wiped voter does not begin the wait":       abcOf5 + choose("ttl 12s") + "wipe b; adopt a; adopt b; adopt e; run 13s; answer all; - is ready",
	"V2 a start begins the wait anew":                abcOf5 + settled("ttl 12s") + "replace e; run 12s; answer all; - e is ready",

	"V3 voters that have missed a term": abcOf5 + "late a-c a-d; request a; run; + enters; release a; run 13s;" +
		settled("vote d") + change("unvote a") + "late a-c a-d b-c b-d; request c; run; + enters",
	"V3 they know the lock already": abcOf5 + "answer all; late a-c a-d; request a; run; + enters; release a; run 13s;" +
		settled("vote d") + "late a-c a-d b-c b-d; request c; run; - enters;" + change("unvote a") + "+ enters",

	"V4 a holder that stays behind":    abcOf5 + "request a; run;" + choose("vote d") + "adopt b; adopt c; adopt d; run 13s; + loses",
	"V4 an answer of the next":         abcOf5 + "request e; run; late e-a e-b e-c; run 7s;" + choose("vote d") + "adopt a; adopt b; late; run; - may stay",
	"V4 a new link names the version":  abcOf5 + change("vote d") + "lose a e; lose b e; run; request e; run; + enters",
	"V4 a request is repeated at once": abcOf5 + choose("vote d") + "adopt e; request e; run; - enters; adopt all; run; + enters",

	"V5 a candidate drops its votes": abcdOf + "late c-e d-e; request e; run;" + choose("unvote d") + "adopt e; - enters",
	"V5 an owner drops its support":  abcdOf + "request e; run; late c-e d-e; run 7s;" + staleAB + "- may stay",
	"V5 a carrier drops its support": abcdOf + "request e; run; program 1 issue e; run; late c-e d-e; run 3s;" + staleAB + "- may stay",
	"V5 a sharer drops its grants": abcdOf + "request e 1/2; run; request a 1/2; run; release a; run 5s; late c-e d-e; run 2s;" +
		staleAB + "- may stay",
	"V5 a voter keeps its sharers": abcOf5 + "request e 1/2; run; request a 1/2; run; release a; run 20s; late e-a e-b e-c e-d;" +
		change("vote d") + "request a; run 3s; - enters",
	"V5 a new voter forgets old requests": soleA + "run 1s; request a; request b; run; release a; run; release b; run 4s;" +
		"request a; run; release a; run 4s;" + change("vote b") + "run 2s; request a; run; + enters",

	"V6 a sharer is known before a vote that cannot win": soleA + "request c 1/2; run; request d 1/2; run; release d; run 20s;" +
		"request d; run; restart d; run; request b; run;" + choose("vote b") + "adopt a; adopt b; run; adopt all; run 40s; - loses; - enters",

	"V6 a short lease keeps its pace": soleA + "request c 1/2; run; request d 1/2; run; release d; run 20s; late c-a;" +
		change("ttl 60s") + "run 3s; + sends stay",

	"V7 a long lease outlasts a fall": abcOf5 + "request d; run;" + change("ttl 2s") +
		"late d-a d-b d-c; request e; run 11s; - enters; run 2s; + enters",
	"V7 a renewal grants the present TTL": abcOf5 + "request d; run; late a-d b-d c-d; run 7s;" + change("ttl 2s") + "late; run; - may stay",
	"V8 a crash after a fall": abcOf5 + "request d; run;" + change("ttl 2s") +
		"late d-a d-b d-c; restart a; restart b; request e; run 11s; - enters; run 2s; + enters",
	"V9 a token with a long lease": abcOf5 + "request d; run;" + change("ttl 2s") + "request a; run; release d; run; + enters; - sends release",
	"V9 a sharer with a long lease": abcOf5 + "request d 1/2; run;" + choose("ttl 2s") +
		"adopt d; run; late d-a d-b d-c; adopt all; run; request e; run; + sends token; late d-a d-b d-c d-e; run 11s; - enters; run 2s; + enters",
	"V9 a downgrade with a long lease": abcOf5 + ticketAtD + change("ttl 2s") +
		"program 1 downgrade 1/2; program 1 arrive d; run; program 1 let-go d; request a; run 11s; - enters; run 2s; + enters",
	"V9 a forced end outlasts a long lease": abcOf5 + ticketAtD + change("ttl 2s") +
		"program 1 revoke d; run; + confirms the forced end; program 1 let-go d; run 10s;" + moveToE + "run; + of hold 1: revoked",
	"V9 an erasure waits for long leases": abcOf5 + "request d; run;" + change("ttl 2s") +
		"write d; run; write d; run 12s; - nothing in place; run 3s; + nothing in place",

	"V10 old voters fetch, too": allOf6 + "late a-b a-c; request a; run; write a; run; + has written; release a; run 13s;" +
		settled("unvote e") + change("unvote d") + "request b; run; read b; + sees 1",
	"V10 a voter settles with the memos on disk": abcOf5 + choose("ttl 12s") +
		"adopt all; deliver all; pass 13s; answer all; - a is ready; sync all; answer all; + a is ready",
	"V10 a damaged voter does not count itself": abcOf5 + settled("ttl 12s") + "late a-b; request a; run; write a; run; + has written; release a; run 13s;" +
		"late a-b a-c; damage c; run 30s; request b; run; + enters; read b; run; - sees; late a-b; run 3s; + sees 1",
	"V10 a sole voter has nobody to ask": soleA + settled("ttl 12s") + "damage a; run 13s;" +
		"request a; run; read a; + sees",
	"V11 half of the voters have missed a hold": allOf6 + "late f-c f-d; request f; run; program 1 issue f; run;" +
		"program 1 write; program 1 arrive f; run; + has written; late f-c f-d a-c a-d b-c b-d;" + change("unvote e") + moveToE +
		"late f-c f-d a-c a-d b-c b-d a-e b-e; run; - rejects; late f-c f-d a-c a-d b-c b-d; run; + carries hold 1;" +
		"late f-c f-d a-c a-d b-c b-d a-e b-e; program 1 read; program 1 arrive e; run; - sees; late; run 3s; + sees 1",

	"V12 a former voter has missed a removal": abcOf5 + "request d; run; write d; run;" + settled("unvote c") +
		"write d; run 25s; + nothing in place; release d; run 13s;" + change("vote c") + "late b-c; request c; run 2s; read c; + sees no memo",
	"V12 a new voter stores nothing before its copy": soleA + "request c; run; late a-b;" + change("vote b") +
		"write c; run; - has written; late; run 3s; + has written",
	"V12 a new voter probes its links": soleA + "request c; run; late a-b;" + change("vote b") +
		"write c; late c-a c-b; run; deliver c b; + receives renew; - stores",
	"V12 no erasure during the copy": abcOf5 + "request d; run; write d; run; write d; run; late b-a c-a;" + change("ttl 12s") +
		"run 30s; + b has on its disk nothing; - a has on its disk nothing",

	"V13 a wiped voter in version 0": abcOf5 + "wipe b; late a-c; request c; run 30s; - enters",
	"V13 no candidate counts on a wiped voter": abcOf5 + "wipe b; run; down d a; request d; - sends request;" +
		"cancel d; up d a; run 13s;" + change("ttl 12s") + "down d a; request d; - sends request",
	"V13 a wiped voter is replaced": abcOf5 + settled("ttl 12s") + "wipe b; adopt b; late a-c; request c; run 30s; - enters; late; run; release c;" +
		settled("unvote b") + change("vote b") + "late a-c; request c; run 13s; + enters",
	"a token does not go to a member that is removed": abcOf5 + "request a; run; request e; request b; run;" + choose("dismiss e") +
		"adopt e; adopt b; adopt c; run; release a; adopt a; run; + enters",
	"members come and go": abcOf5 + settled("dismiss e") + "request e; run 13s; - enters;" + change("admit e") + "+ enters",
}

// doubtScripts show rule 25 of relay with a voter a that has lost a majority of its former voters.
var doubtScripts = map[string]string{
	"a voter in doubt denies no memo": "peers a; run 30s; request a; + enters; read a; - sees; run 30s; - sees",
	"nor do the new voters": "peers a b c; run 30s; restart a; run 30s; request b; run; + enters; read b; - sees; run 30s; - sees;" +
		"wipe a; run 30s; + sees no memo",
}

// staleAB leaves e with what a and b have said in version 0, and lets only c answer in version 1.
const staleAB = "answer all; change unvote d; adopt e; adopt c; late a-e b-e d-e; run;"

func TestVotersScripts(t *testing.T) {
	const cluster = "algorithm relay; ttl 12s; memos kept; memos removed; wall clock; managed cluster;"
	for name, script := range votersScripts {
		t.Run(name, func(t *testing.T) { playScript(t, cluster+strings.TrimSuffix(script, ";")) })
	}
	for name, script := range doubtScripts {
		t.Run(name, func(t *testing.T) {
			playScript(t, "algorithm relay; ttl 12s; memos blank; wall clock; doubts a;"+script)
		})
	}
	// Only a knows the sharer c, and b's first vote goes to a writer. How much time c has left varies.
	for _, ttl := range []string{"12s", "60s"} {
		for offset := range 6 {
			t.Run(fmt.Sprintf("V6 a new voter lets a sharer stay/%s/%d", ttl, offset), func(t *testing.T) {
				playScript(t, cluster+soleA+"request c 1/2; run; request d 1/2; run; release d;"+fmt.Sprintf("run %ds;", 30+offset)+
					"late c-b;"+change("vote b "+ttl)+"run 1s; request d; late c-b d-b; deliver d b; run; late c-b; deliver c b; late; run 70s; - loses; - enters")
			})
		}
	}
}
