// Package status defines a node's status report: its membership, connections, settings and queue
// usage. A report is plain data and travels between nodes as an Erlang term.
package status

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/term"
)

// DiskStallTimeout is how long an operation on a disk may take before the node reports it as
// stalled.
const DiskStallTimeout = 2 * time.Second

// Report is a snapshot of one node's state. Its term form is a map; see Parse.
type Report struct {
	Node string `etf:"node" json:"node"`
	// Incarnation identifies the node as a member. Creation is the Erlang creation number of this
	// run.
	Incarnation uint64 `etf:"incarnation" json:"incarnation"`
	Creation    uint32 `etf:"creation" json:"creation"`
	// Version is the software version. Wire is the version of the message format between nodes.
	Version string `etf:"version" json:"version"`
	Wire    int    `etf:"wire" json:"wire"`
	// Now is the node's clock, in Unix microseconds. Up is the store's uptime in milliseconds.
	Now int64 `etf:"now" json:"now"`
	Up  int64 `etf:"up" json:"up"`
	// Disk reports that the node is persistent. Failed is the error that stopped its store; ""
	// while the store runs.
	Disk   bool   `etf:"disk" json:"disk"`
	Failed string `etf:"failed" json:"failed"`
	// DiskWait is how many milliseconds the node has waited for its disk; 0 if an operation
	// completed recently. DiskStalled reports that the wait has reached DiskStallTimeout. The node
	// cannot vote until it is over.
	DiskWait    int64 `etf:"disk_wait" json:"disk_wait"`
	DiskStalled bool  `etf:"disk_stalled" json:"disk_stalled"`
	// DiskMissing names a file of the data directory that was removed, moved or replaced while the
	// node was running; "" if there is none. DiskStalled is then set too.
	DiskMissing string `etf:"disk_missing" json:"disk_missing,omitempty"`
	// DiskNoSpace is the error of a write that waits for space on the disk; "" if there is none.
	// DiskStalled is then set too.
	DiskNoSpace string `etf:"disk_no_space" json:"disk_no_space,omitempty"`
	// RolledBack reports that the data directory lacks writes that the member had made. It cannot
	// vote until it has rejoined.
	RolledBack bool   `etf:"rolled_back" json:"rolled_back"`
	Scrubs     Scrubs `etf:"scrubs" json:"scrubs,omitzero"`
	Damage     Damage `etf:"damage" json:"damage,omitzero"`
	// Port is the distribution port; 0 if unknown. Mapper is the port of the EPMD with which the
	// node is registered; 0 if there is none.
	Port   int `etf:"port" json:"port"`
	Mapper int `etf:"mapper" json:"mapper"`

	// Cluster is the cluster ID in base 36. Former is the ID of the cluster whose survivors
	// bootstrapped this one; "" if there is none.
	Cluster string `etf:"cluster" json:"cluster"`
	Former  string `etf:"former" json:"former"`
	Epoch   uint64 `etf:"epoch" json:"epoch"`
	// Size is the cluster's size, and Wished is the size that the node was started with. Target is
	// the goal of a resize that this node runs, or of an undecided resize step that it voted for; 0
	// if there is none.
	Size   int    `etf:"size" json:"size"`
	Wished int    `etf:"wished" json:"wished"`
	Target int    `etf:"target" json:"target"`
	Seats  []Seat `etf:"seats" json:"seats"`
	// Replacement is the last one that the node knows of. Release 0.6 and earlier report none.
	Replacement Replacement `etf:"replacement" json:"replacement,omitzero"`
	// VacatesSeats reports that the node can vacate the seat of a member that stays down. Release
	// 0.6 and earlier cannot.
	VacatesSeats bool `etf:"vacates_seats" json:"vacates_seats,omitempty"`
	// Quorum reports that this node has a quorum. Voting reports that its own vote counts.
	Quorum bool `etf:"quorum" json:"quorum"`
	Voting bool `etf:"voting" json:"voting"`
	// Merged and ToMerge are the progress of a state merge: hash slots done, and in total. Both are
	// 0 if the node has nothing to merge.
	Merged  int `etf:"merged" json:"merged"`
	ToMerge int `etf:"to_merge" json:"to_merge"`
	// Role is RoleStandby, RoleSeatless or "". Release 0.5 and earlier report neither it nor the
	// fields up to Retains.
	Role string `etf:"role" json:"role,omitempty"`
	// Behind is the number of hash slots that a member or standby has yet to compare or copy.
	Behind int `etf:"behind" json:"behind"`
	// CopyAge is the time since the start of the node's last complete comparison with the members,
	// in milliseconds. It may lack later writes. It is 0 if the node does not compare periodically.
	CopyAge int64 `etf:"copy_age" json:"copy_age"`
	// AwaitsData reports that the node has RoleStandby, and has not had the data since its start.
	AwaitsData bool `etf:"awaits_data" json:"awaits_data,omitempty"`
	// CopiedEntries and CopiedBytes count what the node has copied or confirmed since its start.
	CopiedEntries uint64 `etf:"copied_entries" json:"copied_entries"`
	CopiedBytes   uint64 `etf:"copied_bytes" json:"copied_bytes"`
	// Retains reports that a former member keeps its records until all members have merged.
	Retains bool `etf:"retains" json:"retains,omitempty"`
	// Missing lists the members that are unaccounted for while there is no quorum. Foreign lists
	// the IDs of other clusters that the node has detected.
	Missing []string `etf:"missing" json:"missing"`
	Foreign []string `etf:"foreign" json:"foreign"`
	// Withheld is why bootstrap is blocked although enough uninitialized nodes are connected: a
	// cluster may exist among the peers, or the nodes differ in their storage. It is "" if
	// bootstrap is not blocked. WithheldAdvice is the remedy; see AdviceForWithheld.
	Withheld       string `etf:"withheld" json:"withheld"`
	WithheldAdvice string `etf:"withheld_advice" json:"withheld_advice,omitempty"`
	// WithoutState lists the members of a persistent cluster that run without their state, if only
	// their data directories or an operator can restore the quorum.
	WithoutState []string `etf:"without_state" json:"without_state,omitempty"`
	// NeedsDisk reports that the node is in-memory, and knows of a persistent member. It then takes
	// only the seat of an in-memory member.
	NeedsDisk bool `etf:"needs_disk" json:"needs_disk,omitempty"`
	// DeclinesBootstrap reports that the node is without a cluster because it may only join one: it
	// has reached none, or all members of its cluster have lost their state.
	DeclinesBootstrap bool `etf:"declines_bootstrap" json:"declines_bootstrap,omitempty"`
	// OlderSeeds lists nodes of an older cluster that this node's cluster has met. The node refuses
	// writes while there are any.
	OlderSeeds []string `etf:"older_seeds" json:"older_seeds,omitempty"`
	// Loss describes the data lost when the cluster was re-bootstrapped from the survivors of
	// another; "" if none was lost or the notice has expired.
	Loss string `etf:"loss" json:"loss"`
	// Twins lists the node names that this node sees in use by more than one running node.
	Twins []Twin `etf:"twins" json:"twins"`
	// Certificates lists the certificates that this node presents or trusts.
	Certificates []Certificate `etf:"certificates" json:"certificates"`
	// Files lists the files that this node reloads. Release 0.4 and earlier report none.
	Files []File `etf:"files" json:"files,omitempty"`

	// Peers lists the nodes that are connected or being dialed, and store nodes that have
	// disconnected.
	Peers []Peer `etf:"peers" json:"peers"`
	// Buckets lists the buckets that were started. Down is the subset that is not running.
	Buckets []string `etf:"buckets" json:"buckets"`
	Down    []string `etf:"down" json:"down"`
	// Settings should be equal on all nodes. Counts has counters since startup and current gauges.
	Settings []Number `etf:"settings" json:"settings"`
	Counts   []Number `etf:"counts" json:"counts"`
	// OwnSettings may differ between nodes, so they are not in Settings, which every version of the
	// doctor compares. Release 0.5 and earlier report none.
	OwnSettings []Number `etf:"own_settings" json:"own_settings,omitempty"`
	Room        Room     `etf:"room" json:"room"`
	// Keys is the number of live keys by bucket, and Tied the number of keys tied to each node,
	// both from the local acceptor of a member. Sync is the median latency of recent disk writes,
	// in microseconds. All three may be a few seconds old.
	Keys []Number `etf:"keys" json:"keys"`
	Tied []Number `etf:"tied" json:"tied"`
	Sync int64    `etf:"sync" json:"sync"`
	// Usage is as old as Keys.
	Usage Census `etf:"usage" json:"usage"`
	// EntityHosts lists the hosts whose keys the local acceptor stores, by kind and node. A new
	// host may be missing for a few seconds. MoreEntityHosts is the number that did not fit.
	EntityHosts     []EntityHost `etf:"entity_hosts" json:"entity_hosts,omitempty"`
	MoreEntityHosts int          `etf:"more_entity_hosts" json:"more_entity_hosts,omitempty"`
	// Unhosted is the number of alarms and remembered entities of the largest kinds without a host.
	// It is as old as Keys.
	Unhosted []Number `etf:"unhosted" json:"unhosted,omitempty"`
	// Backlogs describes the pending messages of entities, for the kinds that have waited longest.
	// It is as old as Keys.
	Backlogs []Backlog `etf:"backlogs" json:"backlogs,omitempty"`
	// DescribesWork reports that the node has the fields up to Counting, unlike release 0.6 and
	// earlier.
	DescribesWork bool `etf:"describes_work" json:"describes_work,omitempty"`
	// Alarms is Backlogs for the kinds with failing or due alarms.
	Alarms []Backlog `etf:"alarms" json:"alarms,omitempty"`
	// Singletons lists the running singletons by name. Like a host, a new one may be missing.
	// MoreSingletons is the number that did not fit.
	Singletons     []Singleton `etf:"singletons" json:"singletons,omitempty"`
	MoreSingletons int         `etf:"more_singletons" json:"more_singletons,omitempty"`
	// FailingSingletons lists the first singletons that keep failing, by name. It is as old as
	// Keys.
	FailingSingletons []FailingSingleton `etf:"failing_singletons" json:"failing_singletons,omitempty"`
	// Counting reports that a census is running, which will update Keys.
	Counting bool `etf:"counting" json:"counting,omitempty"`
	// Fills is the usage of each queue or other bounded resource.
	Fills []Fill `etf:"fills" json:"fills"`

	// Budgets lists the HTTP budgets that are in use. Sessions is the number of HTTP sessions that
	// the local acceptor stores, by token name, and is as old as Keys. Release 0.4 and earlier
	// report neither, nor UnknownBuckets.
	Budgets        []Budget        `etf:"budgets" json:"budgets,omitempty"`
	Sessions       []Number        `etf:"sessions" json:"sessions,omitempty"`
	UnknownBuckets []UnknownBucket `etf:"unknown_buckets" json:"unknown_buckets,omitempty"`
}

// Peer is the reporting node's view of another node.
type Peer struct {
	Node      string `etf:"node" json:"node"`
	Connected bool   `etf:"connected" json:"connected"`
	// Store reports that the peer runs the store: it has sent a Hello.
	Store bool `etf:"store" json:"store"`
	// Address is the peer's last known listen address.
	Address string `etf:"address" json:"address"`
	// Trouble is the last connection error, while the peer is disconnected. Cause classifies it as
	// Absent, Silent or Refused; "" if unknown.
	Trouble string `etf:"trouble" json:"trouble"`
	Cause   string `etf:"cause" json:"cause"`
	// RoundTrip is the round-trip time to the peer. Ahead is how far the peer's clock is ahead of
	// this node's, and Doubt is the uncertainty of Ahead. All are in microseconds, and 0 if not
	// measured.
	RoundTrip int64 `etf:"round_trip" json:"round_trip"`
	Ahead     int64 `etf:"ahead" json:"ahead"`
	Doubt     int64 `etf:"doubt" json:"doubt"`
}

// The causes of a connection failure. Each has a different remedy.
const (
	Absent  = "absent"  // The host is reachable, but the node is not running.
	Silent  = "silent"  // The node is unreachable or does not respond; it may be running.
	Refused = "refused" // The node is running, but the handshake is rejected: cookie, certificate or name.
)

// The states of a wanted connection that has no error.
const (
	Linked = "linked" // The peer is connected.
	Trying = "trying" // No attempt has completed since startup or since the connection closed.
)

// Twin is a duplicate node name, with the addresses of the nodes that use it. The first address is
// the accepted one.
type Twin struct {
	Node      string   `etf:"node" json:"node"`
	Addresses []string `etf:"addresses" json:"addresses"`
}

// EntityHost is a node's host of a kind of entities. State is "serving" or "draining".
type EntityHost struct {
	Kind  string `etf:"kind" json:"kind"`
	Node  string `etf:"node" json:"node"`
	State string `etf:"state" json:"state"`
}

// Singleton is a singleton with the node that holds its lock. Name is a term, formatted for
// display.
type Singleton struct {
	Name string `etf:"name" json:"name"`
	Node string `etf:"node" json:"node"`
}

// FailingSingleton is a singleton with at least PersistentFailures recent failures.
type FailingSingleton struct {
	Name string `etf:"name" json:"name"`
	// HasCrashed reports that one of them was a crash, and not a failed start.
	HasCrashed bool `etf:"has_crashed" json:"has_crashed"`
	// Last has their number, and describes the last one. It has no ID.
	Last WorkItem `etf:"last" json:"last"`
}

// Number is a named integer: a setting or a count.
type Number struct {
	Name  string `etf:"name" json:"name"`
	Value int64  `etf:"value" json:"value"`
}

// Fill is the current usage and the limit of a bounded resource.
type Fill struct {
	Name string `etf:"name" json:"name"`
	Used int64  `etf:"used" json:"used"`
	Most int64  `etf:"most" json:"most"`
}

// Peer returns the named peer, and whether the report has it.
func (r *Report) Peer(node string) (Peer, bool) {
	return first(r.Peers, func(p Peer) bool { return p.Node == node })
}

// first returns the first element for which fits is true, and whether there is one.
func first[T any](all []T, fits func(T) bool) (x T, found bool) {
	if i := slices.IndexFunc(all, fits); i >= 0 {
		return all[i], true
	}
	return x, false
}

// Connected reports whether the reporting node is connected to the named node.
func (r *Report) Connected(node string) bool {
	p, _ := r.Peer(node)
	return p.Connected
}

// Setting returns the value of a setting, and whether the node reports it.
func (r *Report) Setting(name string) (int64, bool) { return find(r.Settings, name) }

// Count returns a count, or 0 if the node does not report it.
func (r *Report) Count(name string) int64 {
	v, _ := find(r.Counts, name)
	return v
}

func find(numbers []Number, name string) (int64, bool) {
	n, found := first(numbers, func(n Number) bool { return n.Name == name })
	return n.Value, found
}

// ErrNotReport is returned for a term that is not a report.
var ErrNotReport = errors.New("not a status report")

// Parse decodes a report from its term form, a map with atom keys. It ignores unknown keys and
// leaves missing fields zero, so the sender may run another version.
func Parse(t any) (r Report, err error) {
	raw, err := term.Encode(t)
	if err == nil {
		err = term.DecodeInto(raw, &r)
	}
	if err != nil {
		return Report{}, fmt.Errorf("%w: %w", ErrNotReport, err)
	}
	if r.Node == "" {
		return r, fmt.Errorf("%w: the node name is missing", ErrNotReport)
	}
	r.markVacatedSeats()
	return r, nil
}
