package progname

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNameIsPathUnlessUnprintable(t *testing.T) {
	for path, want := range map[string]string{
		"paxoskv":                          "paxoskv",
		"./node":                           "./node",
		"/opt/paxoskv/node":                "/opt/paxoskv/node",
		"/tmp/go-build12345/b001/exe/node": "./node",
		"/my programs/kv":                  "kv",
		"./node (1)":                       "paxoskv",
		"a\x1b[2J%s":                       "paxoskv",
		"":                                 "paxoskv",
	} {
		require.Equal(t, want, ofPath(path), "%q", path)
	}
}

func TestOtherProgramsUseInstalledName(t *testing.T) {
	require.Equal(t, Installed, Name)
}
