package metrics

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// reported collects the metrics of one report.
type reported struct{ status.Report }

func (reported) Describe(chan<- *prometheus.Desc)      {}
func (r reported) Collect(ch chan<- prometheus.Metric) { output{metrics: ch}.report(&r.Report) }

// read returns the gauges for a report, keyed by name and label.
func read(t *testing.T, r status.Report) map[string]float64 {
	registry := prometheus.NewPedanticRegistry()
	require.NoError(t, registry.Register(reported{r}))
	families, err := registry.Gather()
	require.NoError(t, err)
	values := make(map[string]float64)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := strings.TrimPrefix(f.GetName(), "paxoskv_")
			for _, l := range m.GetLabel() {
				name += " " + l.GetValue()
			}
			values[name] = m.GetGauge().GetValue()
		}
	}
	return values
}

// Only members appear as label values.
func TestMetricsExposeReportedFaults(t *testing.T) {
	r := status.Report{Node: "a@h", Withheld: "d@h refuses", Loss: "2 of 3", Twins: []status.Twin{{Node: "b@h"}},
		Certificates: []status.Certificate{{Name: "cert.pem", From: 1_899_996_000, Until: 1_900_000_000}, {Name: "ca\xff.pem", Until: 1_800_000_000},
			{Name: "ca\xfe.pem", Until: 1_700_000_000}},
		Seats: []status.Seat{{Node: "a@h"}, {Node: "b@h"}, {Node: "c@h"}, {Node: "d@h"}, {Node: "e@h"}},
		Peers: []status.Peer{{Node: "b@h", Connected: true, RoundTrip: 300, Ahead: -2_500_000, Doubt: 150},
			{Node: "c@h", Cause: status.Silent, RoundTrip: 5, Doubt: 5}, {Node: "d@h", Cause: status.Refused},
			{Node: "spare@h", Connected: true, RoundTrip: 300, Ahead: 1, Doubt: 1}}}
	got := read(t, r)
	for name, want := range map[string]float64{
		"founding_withheld": 1, "has_lost_keys": 1, "twin_names": 1,
		"certificate_expiry_timestamp_seconds cert.pem": 1.9e9, "certificate_expiry_timestamp_seconds ca?.pem": 1.7e9,
		"certificate_warning_timestamp_seconds cert.pem": 1.9e9 - 1000,

		"member_round_trip_seconds b@h": 0.0003, "member_clock_offset_seconds b@h": -2.5,
		"members_away absent": 0, "members_away silent": 1, "members_away refused": 1, "members_away unknown": 1,
	} {
		require.Contains(t, got, name)
		require.Equal(t, want, got[name], name)
	}
	for name := range got {
		require.NotRegexp(t, "spare|_seconds [cde]@", name)
	}
	for _, name := range []string{"founding_withheld", "has_lost_keys", "twin_names"} {
		require.Zero(t, read(t, status.Report{Node: "a@h"})[name], name)
	}
}

func TestMetricsExposeScrubsAndDamage(t *testing.T) {
	got := read(t, status.Report{Node: "a@h",
		Scrubs: status.Scrubs{Overdue: true, Running: status.Scrub{Verified: 5, Remaining: 6}, Completed: status.Scrub{Ended: 7500, Verified: 9}},
		Damage: status.Damage{LostState: "gone", Incidents: 2, Unrepaired: 4, Lost: 3, LostKeys: []string{"secret"}}})
	for name, want := range map[string]float64{
		"scrub_overdue": 1, "scrub_verified_bytes": 5, "scrub_remaining_bytes": 6, "scrub_completed_timestamp_seconds": 7.5,
		"directory_damaged": 1, "damage_incidents": 2, "unrepaired_records": 4, "lost_values": 3,
	} {
		require.Equal(t, want, got[name], name)
	}
	for name := range got {
		require.NotContains(t, name, "secret")
	}
}

func TestDiskSyncHistogramIsInSeconds(t *testing.T) {
	s := &status.Stats{}
	s.SyncTime.Observe(2 * time.Second)
	metrics := make(chan prometheus.Metric, 100)
	output{metrics: metrics}.stats(s)
	close(metrics)
	for m := range metrics {
		var got dto.Metric
		require.NoError(t, m.Write(&got))
		if strings.Contains(m.Desc().String(), `"paxoskv_disk_sync_duration_seconds"`) {
			require.EqualValues(t, 1, got.GetHistogram().GetSampleCount())
			require.InDelta(t, 2, got.GetHistogram().GetSampleSum(), 1e-9)
			return
		}
	}
	require.Fail(t, "there is no such metric")
}

// The alerts for a member that is down use these metrics.
func TestVacatedSeatCountsAsMemberThatIsAway(t *testing.T) {
	for cause, peer := range map[string]status.Peer{"absent": {Node: "c@h", Cause: status.Absent}, "unknown": {Node: "c@h", Connected: true}} {
		got := read(t, status.Report{Node: "a@h", Size: 3, Seats: []status.Seat{{Node: "a@h"}, {Node: "b@h"}, {Node: "c@h", Vacated: true}},
			Peers: []status.Peer{{Node: "b@h", Connected: true}, peer}})
		require.EqualValues(t, 1, got["members_away "+cause], cause)
		require.EqualValues(t, 2, got["members_connected"], cause)
		require.EqualValues(t, 3, got["seats_taken"], cause)
	}
}
