package mutants

const acceptorIndex = "internal/paxos/acceptor/index.go"

// prefixes are mutants of the index, and of listings and watches by prefix.
var prefixes = []fault{
	{"an index that misses new records",
		one(acceptorIndex, "		x.add(key, uint32(hash))\n", ""),
		own("TestIndexCountsRecords"), "Error Trace"},
	{"an index that keeps deleted records",
		one(acceptorIndex, "		x.remove(key, uint32(hash))\n", ""),
		own("TestIndexCountsRecords"), "Error Trace"},
	{"an index that is read before it is complete",
		one(acceptorIndex, "	if !x.isComplete() {\n		return nil\n	}\n", ""),
		own("TestIndexIsBuiltInShortStepsAndNotReadBefore"), "Error Trace"},
	{"a page that continues after the shortest reply",
		one("internal/paxos/prefix.go", "keys, more = keys[:min(last+1, len(keys))], true", "more = last >= 0"),
		own("TestUnitedRangesEndWithShortestIncompleteReply"), "Error Trace"},
	{"a count that trusts one member",
		one("internal/paxos/count.go", "agreeing >= quorum", "agreeing >= 1"),
		own("TestCountDecidesPartsOnWhichQuorumAgrees"), "Error Trace"},
	{"a count that takes unclear votes",
		one("internal/paxos/count.go", "s.Kind == ClearVote && ", ""),
		own("TestCountDecidesPartsOnWhichQuorumAgrees"), "Error Trace"},
	{"a count that continues after the shortest reply",
		one("internal/paxos/count.go", "c.End = min(c.End, reply.End)", "c.End = reply.End"),
		own("TestCountEndsWithShortestReply"), "Error Trace"},
	{"changes that lack the path of a new subscriber",
		one("selections.go", "inv.Round <= p.lastRound && p.lastRound < completed", "inv.Round <= p.lastRound && p.lastRound < completed && false"),
		own("TestChangesWithoutPathOfCurrentSubscriberAreRequestedAgain"), "Error Trace"},
	{"a late reply that counts for the listing of another path",
		one("selections.go", "	f.round++ // an earlier listing", "	f.round += 0 // an earlier listing"),
		own("TestLateReplyDoesNotCountForListingOfAnotherPath"), "Error Trace"},
}
