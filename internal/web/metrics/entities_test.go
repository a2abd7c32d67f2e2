package metrics

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/status"
)

func TestMetricsExposeAlarmsRefusalsAndUnmergedSaves(t *testing.T) {
	var stats status.EntityStats
	k := stats.Of("auctions")
	k.Alarms.Store(1)
	k.LateAlarms.Store(2)
	k.FailedAlarms.Store(3)
	k.Refusals.Store(4)
	k.UnmergedSaves.Store(5)

	registry := prometheus.NewPedanticRegistry()
	collect := func(ch chan<- prometheus.Metric) { output{metrics: ch}.entities(&stats) }
	require.NoError(t, registry.Register(prometheus.CollectorFunc(collect)))
	families, err := registry.Gather()
	require.NoError(t, err)
	got := make(map[string]float64)
	for _, f := range families {
		got[f.GetName()] = f.GetMetric()[0].GetCounter().GetValue()
	}
	require.Subset(t, got, map[string]float64{
		"paxoskv_entity_alarms_total":         1,
		"paxoskv_entity_late_alarms_total":    2,
		"paxoskv_entity_alarm_failures_total": 3,
		"paxoskv_entity_refusals_total":       4,
		"paxoskv_entity_unmerged_saves_total": 5,
	})
}
