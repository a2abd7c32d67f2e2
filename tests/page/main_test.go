// Package page_test tests the status page of real nodes in Chromium. It is a separate module, so
// that users of the store do not depend on chromedp.
package page_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// TestBuildNode fills the cache before the tests with real nodes run.
func TestBuildNode(t *testing.T) {
	parts.Need(t, parts.Chromium)
	require.FileExists(t, cluster.Program(t))
}
