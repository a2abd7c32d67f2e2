package programs

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
)

// Release 0.6 has added metrics with each of these labels.
func TestRegistryWithConstantLabel(t *testing.T) {
	brokenIn(t, "0.6")
	for _, label := range []string{"role", "resource", "bucket", "prefix", "method", "result"} {
		t.Run(label, func(t *testing.T) {
			registry := prometheus.NewPedanticRegistry()
			labeled := prometheus.WrapRegistererWith(prometheus.Labels{label: "api"}, registry)
			startAlone(t, paxoskv.Registry(labeled))
			count, err := testutil.GatherAndCount(registry, "paxoskv_has_quorum", "paxoskv_keys")
			require.NoError(t, err)
			require.Equal(t, 2, count)
		})
	}
}
