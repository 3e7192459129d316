package algotest_test

// rule is a rule that the page can switch off: a mistake, and what people read of it.
type rule struct {
	id, title, text string
	what            string // the mistake
	run             string // the algorithm and the number of peers
	want            string // what the verdict says in the end
	faults          bool   // peers have to die for it
	words           []edit // correct the reasons and sentences that the mistake would make false
}

const (
	twoInside = "enters while"
	forever   = "^Deadlock"
)

// unchecked keeps the checks quiet that look into the machines, so that a run goes on until
// everybody can see what is wrong.
var unchecked = []edit{
	{"../internal/lab/play/newWorld", "true, roster.Invariant(s.Algorithm)", "true, nil"},
	{"../internal/lab/sim/local.step", "if r.err = p.process.Check(); r.err == nil {", "if false {"},
}

// rules are the handful for each algorithm that shows most.
var rules = []rule{
	{
		id: "relay-majority", run: "relay/4", what: "m14 a majority is half", want: twoInside,
		title: "A majority is more than half.",
		text:  "Any two majorities have a voter in common, and it votes for one peer at a time. Two halves need not.",
		words: []edit{{"relay/internal/holder/whyTurn", "a majority", "half of the voters"}},
	},
	{
		id: "relay-one-token", run: "relay/3", what: "m9 the token is kept as well as sent", want: twoInside,
		title: "Whoever hands the token on no longer has it.",
		text:  "The token is the right to enter, so it must not be copied.",
	},
	{
		id: "relay-abstain", run: "relay/3", what: "m2 no abstention", want: twoInside, faults: true,
		title: "A voter that has restarted abstains for a TTL.",
		text:  "It has forgotten for whom it voted. Until that vote must have expired, it gives no other.",
	},
	{
		id: "relay-vote", run: "relay/3", what: "m1 a voter moves to a lower stamp at once", want: twoInside,
		title: "A voter asks for its vote back before it gives it to another peer.",
		text:  "The peer that has the vote may be inside already.",
	},

	{
		id: "ricart-agrawala-inside", run: "ricart-agrawala/3", what: "a reply is sent while inside", want: twoInside,
		title: "A peer that is inside holds back its replies.",
		text:  "A reply means: I am not in your way.",
		words: []edit{{"ricartagrawala/whyWantsNothing", "it wants nothing", "it is not waiting"}},
	},
	{
		id: "ricart-agrawala-names", run: "ricart-agrawala/2", what: "equal stamps are not broken by name", want: twoInside,
		title: "Of two requests with equal times, the smaller name goes first.",
		text:  "Without an order, each peer believes that it is not in the way of the other.",
		words: []edit{{"ricartagrawala/whyYounger", "the name decides against its own request %", "nothing puts its own request % first"}},
	},
	{
		id: "ricart-agrawala-older", run: "ricart-agrawala/3", what: "the younger request goes first", want: twoInside,
		title: "The older request goes first.",
		text:  "A peer that replied before it asked cannot take its reply back. Its own request is younger for sure, and has to wait.",
		words: []edit{{"ricartagrawala/whyYounger", "% is younger", "% is older"}, {"ricartagrawala/whyOlder", "% is older", "% is younger"}},
	},
	{
		id: "ricart-agrawala-owed", run: "ricart-agrawala/2", what: "a reply that was held back is forgotten", want: forever,
		title: "A peer that leaves sends the replies that it has held back.",
		text:  "Nobody asks a second time.",
	},

	{
		id: "token-ring-one", run: "token-ring/3", what: "the token is kept as well as passed on", want: twoInside,
		title: "A peer that passes the token on no longer has it.",
		text:  "One token, one peer inside. That is the whole proof.",
	},
	{
		id: "token-ring-wish", run: "token-ring/3", what: "a wish is not passed on", want: forever,
		title: "A peer without the token passes the request on.",
		text:  "The token rests where it was last used, until a request has come all the way round.",
	},

	{
		id: "lamport-heard", run: "lamport/3", what: "who is first in its queue does not wait to hear from everybody", want: twoInside,
		title: "A peer enters only after it has heard from everybody.",
		text:  "Otherwise an older request may still be on its way.",
		words: []edit{{"lamport/whyEnters", "its request is the first, and it has heard from everybody since", "it knows of no older request"}},
	},
	{
		id: "lamport-first", run: "lamport/3", what: "an older request does not keep anybody out", want: twoInside,
		title: "Only the first in the queue enters.",
		text:  "All peers have the same queue, so they agree who that is.",
		words: []edit{{"lamport/whyEnters", "its request is the first, and it has heard from everybody since", "it has heard from everybody since it asked"}},
	},
	{
		id: "lamport-release", run: "lamport/2", what: "a release does not empty the place in the queue", want: forever,
		title: "A release removes the request from every queue.",
		text:  "Otherwise a peer that has left is first forever.",
		words: []edit{{"lamport/whyNotFirst", "the times are equal, and the name decides for request %", "request % is still first in its queue"}},
	},

	{
		id: "suzuki-kasami-one", run: "suzuki-kasami/3", what: "the token is kept as well as sent", want: twoInside,
		title: "A peer that sends the token no longer has it.",
		text:  "The token is the right to enter, so it must not be copied.",
	},
	{
		id: "suzuki-kasami-queue", run: "suzuki-kasami/3", what: "who leaves does not queue those who have asked", want: forever,
		title: "A peer that leaves puts those that have asked into the token's queue.",
		text:  "A request is sent once, and only the peer with the token can serve it.",
	},

	{
		id: "maekawa-one-lock", run: "maekawa/3", what: "a member is locked for two requests", want: twoInside,
		title: "A member of a quorum is locked for one request at a time.",
		text:  "Any two quorums have a member in common. It is the one that keeps the second peer out.",
	},
	{
		id: "maekawa-inquire", run: "maekawa/3", what: "no INQUIRE", want: forever,
		title: "A member asks for its lock back if an older request comes.",
		text:  "Without these extra messages, each peer can have one lock and wait for another: a circle.",
	},
	{
		id: "maekawa-relinquish", run: "maekawa/3", what: "no RELINQUISH", want: forever,
		title: "A peer that cannot get all locks gives one back if it is asked.",
		text:  "Otherwise everybody keeps what it has, and nobody has enough.",
		// A peer that counted its own lock as given back would say that it waits for itself.
		words: []edit{{"maekawa/Machine.relinquish", "q.answer, q.inquired = failed, false", "q.inquired = false"}},
	},
	{
		id: "maekawa-quorums", run: "maekawa/7", what: "two quorums do not meet", want: twoInside,
		title: "Any two quorums have a member in common.",
		text:  "Here one of the seven quorums has a wrong member.",
	},

	{
		id: "raymond-inside", run: "raymond/3", what: "the privilege is passed on while inside", want: twoInside,
		title: "A peer that is inside keeps the privilege.",
		text:  "The privilege is the right to enter. Whoever gets it, enters.",
		words: []edit{{"raymond/whyNext", "the privilege is free, and this", "this"}},
	},
	{
		id: "raymond-on", run: "raymond/5", what: "a neighbour's request is not passed on", want: forever,
		title: "A peer without the privilege asks for it in its neighbour's place.",
		text:  "A peer knows its neighbours in the tree, and nobody else.",
	},
	{
		id: "raymond-back", run: "raymond/3", what: "who passes the privilege on does not want it back", want: forever,
		title: "A peer that passes the privilege on asks for it back if others wait behind it.",
		text:  "They have asked once, and rely on it.",
	},

	{
		id: "naimi-trehel-one", run: "naimi-trehel/3", what: "the token goes to who is next, and stays as well", want: twoInside,
		title: "A peer that hands the token on no longer has it.",
		text:  "The token is the right to enter, so it must not be copied.",
	},
	{
		id: "naimi-trehel-last", run: "naimi-trehel/3", what: "who asks does not take itself for the last", want: forever,
		title: "A peer that asks takes itself for the last in the queue.",
		text:  "The next request then comes to it, and not to a peer that has somebody behind it already.",
	},
	{
		id: "naimi-trehel-rest", run: "naimi-trehel/3", what: "the token rests though it is asked for", want: forever,
		title: "A peer at which the token rests hands it to a peer that asks.",
		text:  "A request is sent once, and no other peer can serve it.",
		words: []edit{{"naimitrehel/whyWantsNothing", "the token rests here, and it wants nothing", "keeps the token, although it wants nothing"}},
	},
}
