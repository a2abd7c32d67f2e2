package web_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestMetricsShowPrefixesOnlyToReadersOfAllKeys(t *testing.T) {
	t.Parallel()
	n := startGuarded(t, "r3ad")
	for _, key := range []string{"hidden/1", "hidden/2", "%22%5C/1"} {
		require.Equal(t, 201, n.code("write", "PUT /v1/kv/"+key))
	}
	const total = `paxoskv_bucket_stored_keys{bucket="PaxosKV"} 3`
	expect.Eventually(t, "the census", func() bool { return strings.Contains(n.body("a-read", "GET /metrics"), total) })
	for _, token := range []string{"read", "all-read"} {
		require.Contains(t, n.body(token, "GET /metrics"), `paxoskv_prefix_stored_keys{bucket="PaxosKV",prefix="hidden/"} 2`)
	}
	for _, token := range []string{"a-read", "elsewhere"} {
		require.NotContains(t, n.body(token, "GET /metrics"), "hidden")
	}
}
