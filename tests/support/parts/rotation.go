package parts

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// OmitEnv lists the rotating parts that a run leaves out, separated by spaces. Only .ci/run sets
// it, and it takes precedence over PAXOSKV_REQUIRE.
const OmitEnv = "PAXOSKV_OMIT"

// OmittedPrefix begins the reason of each test that the rotation skips. CI lists these tests.
const OmittedPrefix = "skipped: this run of CI omits "

// Rotating is a group of tests that CI runs only if a change touches it, or if it has its turn. It
// is named as in .ci/rotating-parts.
type Rotating string

// The rotating parts that consist of single tests. The others are whole packages or steps.
const (
	OldReleases  Rotating = "old-releases"
	ClientBuilds Rotating = "client-builds"
	ElixirStore  Rotating = "elixir-store"
	MiddleOTP    Rotating = "middle-otp"
)

// IsOmitted reports whether this run leaves the part out.
func (r Rotating) IsOmitted() bool {
	return slices.Contains(strings.Fields(os.Getenv(OmitEnv)), string(r))
}

// SkipIfOmitted skips the test if this run leaves the part out.
func (r Rotating) SkipIfOmitted(t testing.TB) {
	t.Helper()
	if r.IsOmitted() {
		t.Skip(OmittedPrefix + string(r))
	}
}
