package manual_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// TestBuildNode fills the cache before the tests with real nodes run.
func TestBuildNode(t *testing.T) {
	require.FileExists(t, cluster.Program(t))
}
