package parts

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// OmitEnv lists the conditional parts that a run leaves out, separated by spaces. Only .ci/run sets
// it, and it takes precedence over PAXOSKV_REQUIRE.
const OmitEnv = "PAXOSKV_OMIT"

// OmittedPrefix begins the reason of each test of an omitted part. CI lists these tests.
const OmittedPrefix = "skipped: this run of CI omits "

// Conditional is a group of tests that CI runs only if a change touches it, or in a full run. It is
// named as in .ci/conditional-parts.
type Conditional string

// The conditional parts that consist of single tests. The others are mutants, packages or steps.
const (
	ClientBuilds Conditional = "client-builds"
	ElixirStore  Conditional = "elixir-store"
	MiddleOTP    Conditional = "middle-otp"
	NewestOTP    Conditional = "newest-otp"
	MixedHosts   Conditional = "mixed-hosts"
)

// IsOmitted reports whether this run leaves the part out.
func (c Conditional) IsOmitted() bool {
	return slices.Contains(strings.Fields(os.Getenv(OmitEnv)), string(c))
}

// SkipIfOmitted skips the test if this run leaves the part out.
func (c Conditional) SkipIfOmitted(t testing.TB) {
	t.Helper()
	if c.IsOmitted() {
		t.Skip(OmittedPrefix + string(c))
	}
}
