package parts

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyOmittedPartIsSkipped(t *testing.T) {
	t.Setenv(requireEnv, "all")
	for omitted, want := range map[string]bool{
		"": true, "middle-otp": true, "very-old-releases": true, "old-releases": false, "ergosuite old-releases": false,
	} {
		t.Setenv(OmitEnv, omitted)
		require.Equal(t, want, runs(t, OldReleases.SkipIfOmitted), omitted)
	}
}
