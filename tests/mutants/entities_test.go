package mutants

// entityPackage is package entity, relative to tests/.
const entityPackage = "../entity"

// ofEntities is a test of package entity by its name.
func ofEntities(test string) check { return check{pkg: entityPackage, test: "^" + test + "$"} }

// hintSchedules interleaves the operations on a record and its hints.
var hintSchedules = check{pkg: "../internal/entities/hosting/fenced", test: "^TestHintsSurviveEverySchedule$"}

// entities are mutants of the rules under "Safety" in docs/internals/entities.md, and of the drain.
var entities = []fault{
	{"an unfenced save",
		one("internal/entities/hosting/fenced/record.go", "	if uncertain && errors.Is(err, status.ErrChanged) {\n", `	for errors.Is(err, status.ErrChanged) {
		a, uncertain, err = r.swap(a.Rev, next.Value(r.records.mandate.Owner.Term()))
	}
	if uncertain && errors.Is(err, status.ErrChanged) {
`),
		ofEntities("TestInstanceCannotSaveOverAnotherClaim"), "a stale instance has saved"},
	{"a request that is resent after an indeterminate result",
		one("internal/entities/hosting/outcome.go", "o.verdict == moved || ", "o.verdict == moved || o.verdict == indeterminate || "),
		ofEntities("TestIndeterminateCallIsNotRepeated"), "the call was delivered twice"},
	{"a close without a drain",
		one("internal/serve/cleanstop/cleanstop.go", "	s.StopState.Drain()\n", ""),
		ofEntities("TestCloseWaitsForSaveInTerminate"), "the increment was lost"},
	{"a claim from a live host",
		one("internal/entities/hosting/fenced/records.go", "gone || previous == (entitykey.Owner{})", "gone || true || previous == (entitykey.Owner{})"),
		ofEntities("TestClaimWaitsForLiveOwner"), "the entity was claimed from a live host"},
	{"a hint that is deleted while its save is in flight",
		one("internal/entities/hosting/fenced/hints.go", "r.Entry.Rev.Counter <= hint.Token", "false"),
		hintSchedules, "an alarm has no hint"},
	{"a hint that a later save puts again",
		one("internal/entities/hosting/fenced/record.go", "next.Alarm.Token = r.rev.Counter", "next.Alarm.Token = 1 << 62"),
		hintSchedules, "an alarm has no hint"},
	{"a remembered hint that keeps its rev",
		one("internal/entities/hosting/fenced/hints.go", "return rs.overwrite(hint.Key(rs.mandate.Kind), failure.HintValue())", "a, err := rs.putHint(hint, failure)\n	return a.Rev, err"),
		hintSchedules, "a remembered entity has no hint"},
	{"an alarm that fires without a read of its record",
		one("internal/entities/hosting/fenced/confirm.go", "if found[0].rev != r.rev {", "if false {"),
		ofEntities("TestStaleInstanceDoesNotFireCanceledAlarm"), "a canceled alarm has fired"},
	{"a batched call that replies before the save",
		one("internal/entities/hosting/groupcommit.go", "t.join(r, state) {\n", "t.join(r, state) && state == nil {\n"),
		ofEntities("TestNoReplyPrecedesItsSave"), "a reply has revealed an unsaved state"},
	{"a read that does not wait for the saves of earlier calls",
		one("internal/entities/hosting/groupcommit.go", "len(t.groups) == 0 && state == nil &&", "state == nil &&"),
		ofEntities("TestNoReplyPrecedesItsSave"), "a reply has revealed an unsaved state"},
	{"a nested request that does not wait for the saves of earlier calls",
		one("internal/entities/hosting/route.go", "r.Sender.typed.Flush(ctx); err != nil", "error(nil); err != nil"),
		ofEntities("TestEffectsOfHandlerWaitForEarlierSaves"), "an effect has preceded an earlier save"},
	{"a reply without a save that skips its confirmation",
		one("internal/entities/hosting/confirmation.go", "|| a.AcceptsStale ||", "|| true ||"),
		ofEntities("TestReplyWithoutSaveIsNeverStale"), "a reply is stale"},
	{"a survey that confirms any rev",
		one("internal/entities/hosting/fenced/confirm.go", "known.rev == found[i].rev && ", ""),
		ofEntities("TestReplyWithoutSaveIsNeverStale"), "a reply is stale"},
}
