package mutants

// tokens are mutants of the promise with which a restore raises all fencing tokens.
var tokens = []fault{
	{"raised tokens that are not promised",
		one("tokens.go", "		n.Acceptor.PromiseBelow(token + 1)\n", ""),
		own("TestRaisedTokensBindOtherProposers"), "is not greater than"},
	{"raised tokens that are not reserved on disk",
		one("tokens.go", "			n.Member.Reserve(now, n.counter.Highest(), w)\n", ""),
		own("TestRaisedTokensSurviveRestart"), "is not greater than"},
	{"raised tokens that are acknowledged before they are durable",
		one("tokens.go", "return !n.persistent || ", "return true || "),
		own("TestRaisedTokensSurviveRestart"), "the write has not finished"},
	{"raised tokens that a merge does not transfer",
		one("merge.go", "	a.PromiseBelow(st.Reserved)\n", ""),
		own("TestRaisedTokensSurviveReplacement"), "is not greater than"},
}

const notRaised = "a token that was not raised"

// raises are the faults in raising tokens that the simulator finds.
var raises = []fault{
	{"tokens that are raised only in the local counter",
		one("tokens.go", "n.Acceptor.PromiseBelow(token + 1)", "n.counter.Observe(paxos.Ballot{Counter: token})"),
		seeds("tokens"), notRaised},
	{"raised tokens that a crash can undo",
		one("tokens.go", "return !n.persistent || ", "return true || "),
		seeds("tokens"), notRaised},
}
