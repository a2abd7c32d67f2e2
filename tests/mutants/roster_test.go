package mutants

const rosterFile, endingFile = "internal/store/bucket/roster/roster.go", "internal/store/bucket/roster/ending.go"

var (
	rosterSchedules = check{pkg: "../internal/store/bucket/roster", test: "^TestSchedulesKeepKeysUntilLastLeaves$"}
	rosterUpgrades  = check{pkg: "../internal/store/bucket/roster", test: "^TestSchedulesOfRollingUpgrade$"}
)

// rosters are mutants of the rules under "The last supervisor" in docs/internals/protocol.md.
var rosters = []fault{
	{"a supervisor that ignores an ending",
		one(rosterFile, "return registration, FinishEnding(ctx, s.Store)", "return registration, nil"),
		rosterSchedules, "lost keys"},
	{"a supervisor that keeps an earlier registration",
		one(rosterFile, "registration.Value == s.ID", "true"),
		rosterSchedules, "lost keys"},
	{"a supervisor without a temporary registration",
		one(rosterFile, "Node: s.Node, ID: s.ID}", "Node: s.Node}"),
		rosterSchedules, "lost keys"},
	{"a supervisor that deregisters its successor",
		one(rosterFile, "err != nil || s.IsSuperseded()", "err != nil"),
		rosterSchedules, "lost keys"},
	{"a supervisor that leaves after any ending",
		one(rosterFile, "err != nil || emptied", "err != nil || emptied || ending.Exists()"),
		rosterSchedules, "not emptied"},
	{"an ending that each node decides for itself",
		one(endingFile, "return decision, nil", "return Entry{Value: abandoned.Rev.String(), Rev: decision.Rev}, nil"),
		rosterSchedules, "lost keys"},
	{"an ending whose decision counts after its release",
		one(endingFile, "current.Rev != ending.Rev", "current.Rev != ending.Rev && false"),
		rosterSchedules, "lost keys"},
	{"an ending that releases a later generation",
		one(endingFile, "generation.Rev.String() == decision.Value", "Entry{}.Rev.String() != decision.Value"),
		rosterSchedules, "lost keys"},
	{"an ending that is confused with an older lock",
		one(endingFile, "ending.Value != hasDecision", "false"),
		rosterUpgrades, "lost keys"},
}
