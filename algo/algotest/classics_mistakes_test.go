package algotest_test

// classicsMistakes are the rules of lamport and suzuki-kasami, each broken on
// purpose.
var classicsMistakes = []mistake{
	{
		what: "who is first in its queue does not wait to hear from everybody",
		in:   "lamport/Machine.maybeEnter",
		old:  "\tif slices.Contains(m.heard, false) {",
		new:  "\tif false {",
		by:   "explorer random scenario paper",
	},
	{
		what: "an older request does not keep anybody out",
		in:   "lamport/Machine.older",
		old:  "return !queued.IsZero() && queued.Compare(m.own) < 0",
		new:  "return false",
		by:   "explorer random scenario paper",
	},
	{
		what: "an ack counts whenever it was sent",
		in:   "lamport/Machine.hear",
		old:  "sent <= m.own.Time",
		new:  "false",
		by:   "random scenario",
	},
	{
		what: "whom a peer has heard from is kept from request to request",
		in:   "lamport/Machine.acquire",
		old:  "clear(m.heard)",
		new:  "_ = m.heard",
		by:   "explorer random paper",
	},
	{
		what: "a release does not empty the place in the queue",
		in:   "lamport/Machine.stepRelease",
		old:  "m.queue[from] = algo.Stamp{}",
		new:  "_ = m.queue[from]",
		by:   "explorer random scenario paper",
	},
	{
		what: "who gives up tells nobody",
		in:   "lamport/Machine.Step",
		old:  "return m.leave(in.Time, whyCancelled, out)",
		new:  "m.phase, m.own = idle, algo.Stamp{}\n\t\treturn out",
		by:   "explorer random scenario paper",
	},
	{
		what: "a request is acknowledged by who wants nothing only",
		in:   "lamport/Machine.stepRequest",
		old:  "\tm.queue[from] = req.Stamp\n",
		new:  "\tm.queue[from] = req.Stamp\n\tif m.phase != idle {\n\t\treturn out\n\t}\n",
		by:   "explorer random paper",
	},
	{
		what: "others' requests are forgotten by who wants nothing",
		in:   "lamport/Machine.Idle",
		old:  "return m.phase == idle && !slices.ContainsFunc(m.queue, func(s algo.Stamp) bool { return !s.IsZero() })",
		new:  "return m.phase == idle",
		by:   "explorer random",
	},

	{
		what: "the token is kept as well as sent",
		in:   "suzukikasami/Machine.give",
		old:  "m.token, m.queue = false, nil",
		new:  "m.queue = nil",
		by:   "explorer random scenario paper",
	},
	{
		what: "a token that comes in vain does not count as served",
		in:   "suzukikasami/Machine.handOn",
		old:  "\tm.ln[m.me] = m.rn[m.me]\n",
		new:  "\tif why != whyGaveUp {\n\t\tm.ln[m.me] = m.rn[m.me]\n\t}\n",
		by:   "explorer random scenario paper",
	},
	{
		what: "a token that comes in vain stays",
		in:   "suzukikasami/Machine.stepToken",
		old:  "\tif out = m.handOn(whyGaveUp, out); m.token {",
		new:  "\tif m.ln[m.me] = m.rn[m.me]; m.token {",
		by:   "explorer random scenario paper",
	},
	{
		what: "who leaves does not queue those who have asked",
		in:   "suzukikasami/Machine.handOn",
		old:  "if i != m.me && m.open(i) && !slices.Contains(m.queue, i) {",
		new:  "if why == whyWantsNothing && m.open(i) {",
		by:   "explorer random scenario paper",
	},
	{
		what: "the token's queue is left behind",
		in:   "suzukikasami/Machine.give",
		old:  "for _, i := range m.queue {\n\t\tt.Queue",
		new:  "for _, i := range m.queue[:0] {\n\t\tt.Queue",
		by:   "scenario paper", // those in it are queued again, in another order
	},
	{
		what: "an outdated request brings the token",
		in:   "suzukikasami/Machine.open",
		old:  "return m.rn[i] == m.ln[i]+1",
		new:  "return m.rn[i] > 0 && m.rn[i] >= m.ln[i]",
		by:   "explorer random scenario paper",
	},
	{
		what: "the token travels without what was served",
		in:   "suzukikasami/Machine.give",
		old:  "\t\tif n > 0 {\n",
		new:  "\t\tif n > 9 {\n",
		by:   "explorer random scenario paper",
	},
	{
		what: "a request to who has no token is forgotten",
		in:   "suzukikasami/Machine.stepRequest",
		old:  "m.rn[from] = max(m.rn[from], req.Number)",
		new:  "if m.token {\n\t\tm.rn[from] = max(m.rn[from], req.Number)\n\t}",
		by:   "explorer random",
	},
	{
		what: "who gave up asks with a new number",
		in:   "suzukikasami/Machine.acquire",
		old:  "\tif m.asked { // and given up",
		new:  "\tif false { // and given up",
		by:   "explorer random scenario paper",
	},
	{
		what: "who has heard of a request forgets it when it wants nothing",
		in:   "suzukikasami/Machine.Idle",
		old:  "!slices.ContainsFunc(m.rn, used) && ",
		new:  "",
		by:   "explorer random",
	},
	{
		what: "the first that has lost the token is forgotten",
		in:   "suzukikasami/Machine.Idle",
		old:  "return m.phase == idle && m.token == (m.me == 0) && !m.asked && len(m.queue) == 0 &&\n\t\t!slices.ContainsFunc(m.rn, used) && !slices.ContainsFunc(m.ln, used)",
		new:  "return m.phase == idle && used(1)",
		by:   "explorer random scenario",
	},
	{
		what: "a token is accepted by who has not asked for it",
		in:   "suzukikasami/Machine.stepToken",
		old:  "if !m.asked || !m.take(t) {",
		new:  "if !m.take(t) {",
		by:   "unit", // nobody sends one
	},
}
