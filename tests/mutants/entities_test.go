package mutants

// entityPackage is package entity, relative to tests/.
const entityPackage = "../entity"

// ofEntities is a test of package entity by its name.
func ofEntities(test string) check { return check{pkg: entityPackage, test: "^" + test + "$"} }

// entities are mutants of the rules under "Safety" in docs/entities.md, and of the drain.
var entities = []fault{
	{"an unfenced save",
		one("internal/hosting/record.go", "	if uncertain && errors.Is(err, status.ErrChanged) {\n", `	for errors.Is(err, status.ErrChanged) {
		a, uncertain, err = r.swap(a.Rev, next.Value(r.owner.Term()))
	}
	if uncertain && errors.Is(err, status.ErrChanged) {
`),
		ofEntities("TestInstanceCannotSaveOverAnotherClaim"), "a stale instance has saved"},
	{"a request that is resent after an indeterminate result",
		one("internal/hosting/outcome.go", "o.verdict == moved || ", "o.verdict == moved || o.verdict == indeterminate || "),
		ofEntities("TestIndeterminateCallIsNotRepeated"), "the call was delivered twice"},
	{"a close without a drain",
		one("internal/cleanstop/cleanstop.go", "	s.Drain()\n", ""),
		ofEntities("TestCloseWaitsForSaveInTerminate"), "the increment was lost"},
	{"a claim from a live host",
		one("internal/hosting/records.go", "gone || previous == (owner{})", "gone || true || previous == (owner{})"),
		ofEntities("TestClaimWaitsForLiveOwner"), "the entity was claimed from a live host"},
}
