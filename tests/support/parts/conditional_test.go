package parts

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyOmittedPartIsSkipped(t *testing.T) {
	t.Setenv(requireEnv, "all")
	for omitted, want := range map[string]bool{
		"": true, "middle-otp": true, "all-client-builds": true, "client-builds": false, "ergosuite client-builds": false,
	} {
		t.Setenv(OmitEnv, omitted)
		require.Equal(t, want, runs(t, ClientBuilds.SkipIfOmitted), omitted)
	}
}
