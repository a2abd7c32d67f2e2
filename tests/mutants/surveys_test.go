package mutants

const (
	surveyRules    = "internal/paxos/survey.go"
	surveyProposer = "internal/paxos/proposer/survey.go"
)

// likeGet compares a survey with a get, for all pairs of answers.
var likeGet = check{pkg: "explore", test: "^TestSurveyDecidesLikeGet$"}

// surveyVotes are mutants of each condition under which a vote in a survey is unclear, and of the
// rule that combines the votes. The model checker detects them.
var surveyVotes = []fault{
	{"a survey that counts a copy",
		one(surveyRules, "	case !v.Own:\n", "	case false:\n"),
		search("wide-replace"), "by a survey"},
	{"a survey that ignores a provisional vote",
		one(surveyRules, "	case v.Provisional != nil:\n", "	case false:\n"),
		search("wide-puts"), "by a survey"},
	{"a survey that ignores a suspected tie",
		one(surveyRules, "	case v.Tie != Holds:\n", "	case v.Tie == Gone:\n"),
		likeGet, "Error Trace"},
	{"a survey that ignores a tie that is gone",
		one(surveyRules, "	case v.Tie != Holds:\n", "	case v.Tie == Suspect:\n"),
		likeGet, "Error Trace"},
	{"a survey that outvotes a tie that is gone",
		one("findings.go", "		case paxos.ErasableVote:\n			return paxos.Result{}, false\n", "		case paxos.ErasableVote:\n"),
		check{pkg: "explore", test: "^TestSurveyOfAllMembersDecidesLikeGet$"}, "Error Trace"},
	{"a survey that takes an omitted entry for none",
		one(surveyRules, "v.Entry == nil && !v.Omitted:", "v.Entry == nil:"),
		check{pkg: "sim", test: "^TestSurveysDecideMostKeys$"}, "an outdated survey"},
	{"a survey that combines votes at different ballots",
		one("findings.go", "v.Kind == paxos.ClearVote && v.Ballot == b {", "v.Kind == paxos.ClearVote {"),
		search("rounds-3"), "survey answers"},
	{"a survey that decides with less than a quorum",
		one("findings.go", "case agreeing < quorum:", "case agreeing < quorum-1:"),
		search("rounds-3"), "survey answers"},
	{"a survey that finds nothing if one member does",
		one("findings.go", "	if empty >= quorum {", "	if empty > 0 {"),
		search("rounds-3"), "survey answers"},
}

// surveys are the mutants that the simulator detects.
var surveys = []fault{
	{"a survey with copies among its clear votes",
		one(surveyRules, "	case !v.Own:\n		return BriefVote{Kind: UnclearVote}\n", ""),
		seeds("surveys"), "a copy passed off as a vote"},
	{"a survey that returns an intent",
		one("findings.go", "case e.IsIntent():", "case false:"),
		seeds("surveys"), "a client received an intent"},
	{"a survey that decides an unsettled key",
		one(surveyProposer, "unsettled: p.Unsettled(q.Range.Prefix)}", "unsettled: nil}"),
		seeds("surveys"), "a result before an earlier change was settled"},
	{"a survey that counts an incomplete index",
		one(surveyProposer, "return m.Range.Indexed && len(m.Votes)", "return len(m.Votes)"),
		seeds("surveys"), "an outdated survey"},
	{"a survey that gives a key the vote of the next",
		one("findings.go", "len(r.keys) == 0 || r.keys[0] != key {", "len(r.keys) == 0 {"),
		seeds("surveys"), "survey"},
}
