package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

func (o output) scrubs(s *status.Scrubs) {
	o.gauge("scrub_completed_timestamp_seconds", "End of the last complete scrub of the data directory, in Unix seconds; 0 if there is none.", float64(s.Completed.Ended)/1e3)
	o.gauge("scrub_overdue", "Whether no scrub has completed for more than an hour beyond the scrub interval: 1 or 0.", boolValue(s.Overdue))
	o.gauge("scrub_verified_bytes", "Bytes that the running scrub has verified; 0 if none is running.", float64(s.Running.Verified))
	o.gauge("scrub_remaining_bytes", "Bytes that the running scrub has yet to verify; 0 if none is running.", float64(s.Running.Remaining))
}

func (o output) damage(d *status.Damage) {
	o.gauge("damage_incidents", "Occasions within 30 days on which this node has found damage on its disk, also before a restart. Damage within an hour counts once.", float64(d.Incidents))
	o.put(prometheus.CounterValue, "repaired_records_total", "Damaged records that this node has written again.", "", values{"": float64(d.Repaired)})
	o.gauge("unrepaired_records", "Damaged records that this node has not repaired yet, including those with lost values.", float64(d.Unrepaired))
	o.gauge("lost_values", "Damaged values of this node of which no reachable node has an intact copy.", float64(d.Lost))
	o.gauge("directory_damaged", "Whether this node does not vote because its data directory may have lost votes: 1 or 0.", boolValue(d.LostState != ""))
}
