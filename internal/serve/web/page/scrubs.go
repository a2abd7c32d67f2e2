package page

import "github.com/paxoskv/paxoskv/internal/base/status"

// scrubs is the displayed state of the scrubs and repairs of one node.
type scrubs struct {
	// Completed is the end of the last complete scrub; 0 if there is none.
	Completed int64 `json:"completed"`
	// Percent is the progress of a scrub, if one is Running.
	Running    bool   `json:"running"`
	Percent    int    `json:"percent"`
	Incidents  int    `json:"incidents"`
	Repaired   uint64 `json:"repaired"`
	Unrepaired int    `json:"unrepaired"`
}

// scrubsOf returns nil for a node that does not scrub.
func scrubsOf(r *status.Report) *scrubs {
	s, d := &r.Scrubs, &r.Damage
	if s.Interval == 0 {
		return nil
	}
	return &scrubs{Completed: s.Completed.Ended, Running: s.Running.Exists(), Percent: s.Running.Percent(),
		Incidents: d.Incidents, Repaired: d.Repaired, Unrepaired: d.Unrepaired}
}
