package metrics

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

func TestMetricsExposeCountersOfEntities(t *testing.T) {
	var stats status.EntityStats
	k := stats.Of("auctions")
	k.Alarms.Store(1)
	k.LateAlarms.Store(2)
	k.FailedAlarms.Store(3)
	k.Refusals.Store(4)
	k.FailedMessages.Store(6)
	k.RejectedMessages.Store(7)

	require.Subset(t, scrapeEntities(t, &stats), values{
		`paxoskv_entity_alarms_total{kind="auctions"}`:            1,
		`paxoskv_entity_late_alarms_total{kind="auctions"}`:       2,
		`paxoskv_entity_alarm_failures_total{kind="auctions"}`:    3,
		`paxoskv_entity_refusals_total{kind="auctions"}`:          4,
		`paxoskv_entity_message_failures_total{kind="auctions"}`:  6,
		`paxoskv_entity_rejected_messages_total{kind="auctions"}`: 7,
	})
}

func TestMetricsExposeRequestsAndCallbacksOfEntities(t *testing.T) {
	var stats status.EntityStats
	stats.Of("idle")
	k := stats.Of("orders")
	k.Methods.Of("pay").Observe(status.ResultRejected, time.Second)
	k.Methods.Of("pay").Observe(status.ResultFailed, time.Second)
	k.Methods.Of("pay").Observe(status.ResultFailed, time.Minute)
	k.DeliveryErrors.Of("busy").Add(4)
	k.Stranded.Store(5)
	k.Oldest.Store(&status.Callback{ID: "7", Method: "pay", Began: time.Now().Add(-time.Hour)})

	got := scrapeEntities(t, &stats)
	require.Subset(t, got, values{
		`paxoskv_entity_requests_total{kind="orders",method="pay",result="ok"}`:             0,
		`paxoskv_entity_requests_total{kind="orders",method="pay",result="rejected"}`:       1,
		`paxoskv_entity_requests_total{kind="orders",method="pay",result="failed"}`:         2,
		`paxoskv_entity_request_duration_seconds_bucket{kind="orders",method="pay",le="1"}`: 2,
		`paxoskv_entity_request_duration_seconds_sum{kind="orders",method="pay"}`:           62,
		`paxoskv_entity_delivery_errors_total{kind="orders",reason="busy"}`:                 4,
		`paxoskv_entity_delivery_errors_total{kind="orders",reason="unavailable"}`:          0,
		`paxoskv_entities_stranded{kind="orders"}`:                                          5,
		`paxoskv_entity_oldest_callback_seconds{kind="idle"}`:                               0,
	})
	require.InEpsilon(t, time.Hour.Seconds(), got[`paxoskv_entity_oldest_callback_seconds{kind="orders"}`], 0.5)
}

func TestAnyLabelTextOfEntitiesHasItsOwnSeries(t *testing.T) {
	var stats status.EntityStats
	texts := []string{"\xff", "\xfe", `"\xff"`, "?", "", "a\n\"} 1"}
	for _, kind := range texts {
		for _, label := range texts {
			stats.Of(kind).Methods.Of(label).Observe(status.ResultOK, 0)
			stats.Of(kind).DeliveryErrors.Of(label).Add(1)
		}
	}
	sums := make(values)
	for series, value := range scrapeEntities(t, &stats) {
		name, _, _ := strings.Cut(series, "{")
		sums[name] += value
	}
	require.EqualValues(t, len(texts)*len(texts), sums["paxoskv_entity_requests_total"])
	require.EqualValues(t, len(texts)*len(texts), sums["paxoskv_entity_delivery_errors_total"])
}

// scrapeEntities returns the samples of a scrape, by series.
func scrapeEntities(t *testing.T, stats *status.EntityStats) values {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	collect := func(ch chan<- prometheus.Metric) { output{metrics: ch}.entities(stats) }
	require.NoError(t, registry.Register(prometheus.CollectorFunc(collect)))
	w := httptest.NewRecorder()
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
	require.Equal(t, http.StatusOK, w.Code, w.Body)
	samples := make(values)
	for line := range strings.Lines(w.Body.String()) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		space := strings.LastIndex(line, " ")
		value, err := strconv.ParseFloat(strings.TrimSpace(line[space:]), 64)
		require.NoError(t, err)
		samples[line[:space]] = value
	}
	return samples
}
