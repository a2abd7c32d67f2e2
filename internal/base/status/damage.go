package status

import "time"

const (
	// IncidentPeriod is how long an incident counts in Damage.Incidents.
	IncidentPeriod = 30 * 24 * time.Hour
	// FailingDiskIncidents is the number of incidents in that time from which a disk should be
	// replaced. The alert PaxosKVDiskFailing has the same number.
	FailingDiskIncidents = 3
)

// AdviceForLostState is the short advice for a node that has Damage.LostState.
const AdviceForLostState = "it rejoins only if enough other members are intact: run paxoskv doctor for the next step"

// Scrubs describes the scrubs of a data directory. It is zero on an in-memory node, and in release
// 0.6 and earlier.
type Scrubs struct {
	// Interval is the longest intended time between the ends of two scrubs, in milliseconds.
	Interval int64 `etf:"interval" json:"interval"`
	// Overdue reports that no scrub has completed for more than an hour beyond Interval.
	Overdue bool `etf:"overdue" json:"overdue"`
	// Requested reports that a scrub that an operator has requested is not complete yet. A restart
	// clears it.
	Requested bool `etf:"requested" json:"requested"`
	// Error is why the last step of the running scrub failed; it is usually empty.
	Error string `etf:"error" json:"error,omitempty"`
	// Running and Completed, which is the last complete scrub, are zero if there is none.
	Running   Scrub `etf:"running" json:"running,omitzero"`
	Completed Scrub `etf:"completed" json:"completed,omitzero"`
}

// Scrub describes one verification of all stored data.
type Scrub struct {
	// Began and Ended are in Unix milliseconds. Ended is 0 while the scrub is running.
	Began int64 `etf:"began" json:"began"`
	Ended int64 `etf:"ended" json:"ended"`
	// Verified and Remaining are in bytes.
	Verified  int64 `etf:"verified" json:"verified"`
	Remaining int64 `etf:"remaining" json:"remaining"`
	// Found counts the damaged places, including those in garbage.
	Found int `etf:"found" json:"found"`
}

// Exists reports whether s describes a scrub.
func (s Scrub) Exists() bool { return s != Scrub{} }

// Percent returns the verified part of the data.
func (s Scrub) Percent() int { return int(100 * s.Verified / max(s.Verified+s.Remaining, 1)) }

// Damage describes the damage that a node has found. It is zero in release 0.6 and earlier.
type Damage struct {
	// LostState is the damage because of which the node may have lost promises or votes; "" if
	// there is none, or the node has rejoined. Report.RolledBack is then set too.
	LostState string `etf:"lost_state" json:"lost_state,omitempty"`
	// Incidents counts the occasions on which damage was found within IncidentPeriod, also before
	// the last restart. All damage that is found within an hour is one incident.
	Incidents int `etf:"incidents" json:"incidents"`
	// Repaired counts the records that were written again since the node's start.
	Repaired uint64 `etf:"repaired" json:"repaired"`
	// Unrepaired is the number of damaged records, in which a damaged segment counts as one until
	// it has been replaced. No reachable node had the value of Lost of them.
	Unrepaired int `etf:"unrepaired" json:"unrepaired"`
	Lost       int `etf:"lost" json:"lost"`
	// LostKeys names the first keys of Lost, so only clients that may read all keys may see it.
	LostKeys []string `etf:"lost_keys" json:"lost_keys,omitempty"`
}
