package release

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestLastTwoReleasesAreNeverOmitted(t *testing.T) {
	t.Setenv(parts.OmitEnv, "")
	require.Equal(t, All, Included(All))
	t.Setenv(parts.OmitEnv, string(parts.OldReleases))
	require.Equal(t, All[len(All)-2:], Included(All))
}

// go test would report a test as passed if only its subtests were skipped.
func TestTestWithOnlyOmittedReleasesIsSkipped(t *testing.T) {
	t.Setenv(parts.OmitEnv, string(parts.OldReleases))
	t.Setenv("PAXOSKV_REQUIRE", "all")
	for name, use := range map[string]func(*testing.T){
		"Build":  func(t *testing.T) { Build(t, V01) },
		"EachOf": func(t *testing.T) { EachOf(t, Between(V01, V02), func(*testing.T, Release) {}) },
	} {
		isSkipped := false
		t.Run(name, func(t *testing.T) {
			defer func() { isSkipped = t.Skipped() }()
			use(t)
		})
		require.True(t, isSkipped, name)
	}
}
