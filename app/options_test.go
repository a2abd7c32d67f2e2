package app_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

const quorumMetric = "paxoskv_has_quorum"

// quorumsIn returns the values of quorumMetric.
func quorumsIn(t *testing.T, r *prometheus.Registry) (values []float64) {
	families, err := r.Gather()
	require.NoError(t, err)
	for _, family := range families {
		if family.GetName() == quorumMetric {
			for _, m := range family.Metric {
				values = append(values, m.Gauge.GetValue())
			}
		}
	}
	return values
}

// lastHost discovers the host that was stored last.
type lastHost struct{ atomic.Pointer[host] }

func (l *lastHost) Discover(context.Context) ([]discover.Node, error) {
	h := l.Load()
	return []discover.Node{{Name: h.Name(), Address: fmt.Sprint("127.0.0.1:", h.port)}}, nil
}

func TestDiscoverAndRegistrySurviveRestarts(t *testing.T) {
	t.Parallel()
	onEveryKind(t, func(t *testing.T, k kind) {
		t.Parallel()
		h, seeds, registry := k.host(t), new(lastHost), prometheus.NewRegistry()
		_, err := h.ApplicationLoad(app.New(app.Options{NoSeat: true, Discover: seeds, Registry: registry}))
		require.NoError(t, err)
		for range 2 {
			member := k.host(t, app.New(app.Options{Size: 1, InMemory: true}))
			seeds.Store(&member)
			application := h.startApp(t, app.Name)
			require.Equal(t, []string{member.Name()}, h.store(t).Cluster().Members)
			require.Equal(t, []float64{1}, quorumsIn(t, registry))

			apptest.KillAndAwaitRestart(t, h, driver.ClusterName)
			later := k.host(t)
			seeds.Store(&later)
			expect.Eventually(t, "the later node is connected", func() bool { return slices.Contains(h.Nodes(), later.Name()) })

			stopApp(t, application)
			expect.Eventually(t, "the discovered routes are removed", func() bool { return len(h.StaticRoutes()) == 0 })
			member.Stop()
		}
	})
}

func TestRejectedMetricsAreLoggedAndOthersFollowRestarts(t *testing.T) {
	t.Parallel()
	registry, logs := prometheus.NewPedanticRegistry(), new(spawn.Logs)
	registry.MustRegister(prometheus.NewCounter(prometheus.CounterOpts{Name: "paxoskv_has_seat"}))
	c := apptest.ClusterWith(t, 1, paxoskvtest.Options{Store: app.Options{
		Registry: prometheus.WrapRegistererWith(prometheus.Labels{"role": "api"}, registry),
		Logger:   slog.New(slog.NewTextHandler(logs, nil)),
	}})
	require.Equal(t, []float64{1}, quorumsIn(t, registry))
	expect.Eventually(t, "the warning", func() bool {
		return strings.Contains(logs.String(), `metrics="[paxoskv_has_seat paxoskv_role]"`)
	})
	c.Restart(0)
	require.Equal(t, []float64{1}, quorumsIn(t, registry))
	c.Stop(0)
	require.Equal(t, []float64{0}, quorumsIn(t, registry))
}

func TestNodesOfTestClusterShareRegistry(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	apptest.ClusterWith(t, 3, paxoskvtest.Options{Store: app.Options{Registry: registry}}).Restart(0)
	require.Equal(t, []float64{1, 1, 1}, quorumsIn(t, registry))
}
