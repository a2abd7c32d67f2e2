package release

import (
	"slices"
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// recent is the number of the latest releases that are in every run of CI. The others are the
// rotating part parts.OldReleases.
const recent = 2

// Included returns those of the given releases that this run does not omit.
func Included(versions []Version) []Version {
	return slices.DeleteFunc(slices.Clone(versions), func(v Version) bool {
		return parts.OldReleases.IsOmitted() && slices.Index(All, v) < len(All)-recent
	})
}

// skipIfOmitted skips the test if this run omits all the given releases.
func skipIfOmitted(t *testing.T, versions ...Version) {
	t.Helper()
	if len(Included(versions)) == 0 {
		parts.OldReleases.SkipIfOmitted(t)
	}
}

// Each runs a parallel subtest for each release.
func Each(t *testing.T, test func(t *testing.T, r Release)) {
	t.Helper()
	EachOf(t, All, test)
}

// EachWithoutSwaps runs a parallel subtest for each release that cannot store changed values.
func EachWithoutSwaps(t *testing.T, test func(t *testing.T, r Release)) {
	t.Helper()
	EachOf(t, slices.DeleteFunc(slices.Clone(All), Version.HasSwaps), test)
}

// EachSince02 runs a parallel subtest for each release that has locks, names and singletons in its
// clients.
func EachSince02(t *testing.T, test func(t *testing.T, r Release)) {
	t.Helper()
	EachOf(t, Since(V02), test)
}

// EachOf runs a parallel subtest for each of the given releases. It skips those that this run of CI
// omits, and the whole test if none remains.
func EachOf(t *testing.T, versions []Version, test func(t *testing.T, r Release)) {
	t.Helper()
	skipIfOmitted(t, versions...)
	each(t, versions, Build, test)
}

// EachInEveryRun is Each for a test that no run of CI may omit.
func EachInEveryRun(t *testing.T, test func(t *testing.T, r Release)) {
	t.Helper()
	each(t, All, BuildInEveryRun, test)
}

func each(t *testing.T, versions []Version, build func(*testing.T, Version) Release, test func(*testing.T, Release)) {
	t.Helper()
	parts.Need(t, parts.History)
	t.Parallel()
	for _, v := range versions {
		t.Run(string(v), func(t *testing.T) {
			t.Parallel()
			test(t, build(t, v))
		})
	}
}
