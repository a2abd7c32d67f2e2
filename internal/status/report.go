// Package status is the status of a node, for everybody who wants to know what is wrong:
// its place in the cluster, its connections, its settings, and how full its queues are.
// It is plain data, and can be read from the Erlang term in which it is sent.
package status

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/term"
)

// DiskStallTimeout is how long an operation on a disk may take before the node reports it as stalled.
const DiskStallTimeout = 2 * time.Second

// Report is one node's view at one moment. As a term it is a map; see Parse.
type Report struct {
	Node string `etf:"node" json:"node"`
	// Incarnation identifies the node as a member; Creation is Erlang's, for this start.
	Incarnation uint64 `etf:"incarnation" json:"incarnation"`
	Creation    uint32 `etf:"creation" json:"creation"`
	// Version is the release; Wire is the version of the messages between nodes.
	Version string `etf:"version" json:"version"`
	Wire    int    `etf:"wire" json:"wire"`
	// Now is the node's clock, in microseconds since 1970 UTC; Up is how many
	// milliseconds its store has been running.
	Now int64 `etf:"now" json:"now"`
	Up  int64 `etf:"up" json:"up"`
	// Disk says that it keeps its records over a restart. Failed is why its store has
	// ended; "" if it has not.
	Disk   bool   `etf:"disk" json:"disk"`
	Failed string `etf:"failed" json:"failed"`
	// DiskWait is how many milliseconds the node has waited for its disk; 0 if an operation completed recently.
	// DiskStalled reports that the wait has reached DiskStallTimeout. The node cannot vote until it is over.
	DiskWait    int64 `etf:"disk_wait" json:"disk_wait"`
	DiskStalled bool  `etf:"disk_stalled" json:"disk_stalled"`
	// Port is where peers reach it; 0 if that is not known. Mapper is the port of the
	// port mapper (EPMD) with which it is registered; 0 if there is none.
	Port   int `etf:"port" json:"port"`
	Mapper int `etf:"mapper" json:"mapper"`

	// Cluster is the id of the cluster, in base 36. Former is the one whose survivors
	// founded it; "" for none.
	Cluster string `etf:"cluster" json:"cluster"`
	Former  string `etf:"former" json:"former"`
	Epoch   uint64 `etf:"epoch" json:"epoch"`
	// Size is the size of the cluster, Wished the one with which the node was started,
	// and Target that of a resize that this node is doing, or that of a step which it voted for
	// and which is not decided; 0 if there is none.
	Size   int    `etf:"size" json:"size"`
	Wished int    `etf:"wished" json:"wished"`
	Target int    `etf:"target" json:"target"`
	Seats  []Seat `etf:"seats" json:"seats"`
	// Quorum says that this node has a quorum, Voting that its own vote counts.
	Quorum bool `etf:"quorum" json:"quorum"`
	Voting bool `etf:"voting" json:"voting"`
	// Merged is how many of the ToMerge slots of state have been merged; 0 of 0 if the
	// node does not have to merge.
	Merged  int `etf:"merged" json:"merged"`
	ToMerge int `etf:"to_merge" json:"to_merge"`
	// Missing are the seats that are unaccounted for while there is no quorum; Foreign
	// are other clusters that were met.
	Missing []string `etf:"missing" json:"missing"`
	Foreign []string `etf:"foreign" json:"foreign"`
	// Withheld is why this node and other fresh ones found no cluster, though they are
	// enough: a node that they were told of runs, and refuses them or is refused.
	Withheld string `etf:"withheld" json:"withheld"`
	// Loss says what was lost when the cluster began anew with what the survivors of
	// another held; "" if nothing was, or if that does not matter any more.
	Loss string `etf:"loss" json:"loss"`
	// Twins are the names under which this node sees two running nodes.
	Twins []Twin `etf:"twins" json:"twins"`
	// Certificates are those that this node shows or trusts.
	Certificates []Certificate `etf:"certificates" json:"certificates"`

	// Peers are the other nodes that it is connected to or tries to reach, and those of the
	// store that are gone.
	Peers []Peer `etf:"peers" json:"peers"`
	// Buckets are those that were started; Down are those of them that are not running.
	Buckets []string `etf:"buckets" json:"buckets"`
	Down    []string `etf:"down" json:"down"`
	// Settings should be the same everywhere. Counts are totals since the start, or
	// current numbers.
	Settings []Number `etf:"settings" json:"settings"`
	Counts   []Number `etf:"counts" json:"counts"`
	// Keys is the number of live keys in each bucket, and Tied the number of keys that
	// are erased when a node goes down, as this node knows them as a member. Sync is the
	// median time of the latest writes to its disk, in microseconds. All three may be
	// some seconds old.
	Keys []Number `etf:"keys" json:"keys"`
	Tied []Number `etf:"tied" json:"tied"`
	Sync int64    `etf:"sync" json:"sync"`
	// Fills are how full the queues and other limited things are.
	Fills []Fill `etf:"fills" json:"fills"`
}

// Seat is a seat of the cluster, as the node knows it.
type Seat struct {
	Node        string `etf:"node" json:"node"`
	Incarnation uint64 `etf:"incarnation" json:"incarnation"`
}

// Peer is another node, as this one knows it.
type Peer struct {
	Node      string `etf:"node" json:"node"`
	Connected bool   `etf:"connected" json:"connected"`
	// Store says that it runs the store: it has sent a Hello.
	Store bool `etf:"store" json:"store"`
	// Address is where it listens, as far as this node knows.
	Address string `etf:"address" json:"address"`
	// Trouble is why the last attempt to connect failed, while there is no connection.
	// Cause is its kind: Absent, Silent or Refused, or "" if that is not known.
	Trouble string `etf:"trouble" json:"trouble"`
	Cause   string `etf:"cause" json:"cause"`
	// RoundTrip is how long a message to the node and its answer take. Ahead is how far its
	// clock is ahead of this node's, give or take Doubt. All are in microseconds, and 0 if
	// they were not measured.
	RoundTrip int64 `etf:"round_trip" json:"round_trip"`
	Ahead     int64 `etf:"ahead" json:"ahead"`
	Doubt     int64 `etf:"doubt" json:"doubt"`
}

// The kinds of trouble with another node. Each needs something else to be done.
const (
	Absent  = "absent"  // Its host answers, and nobody listens there: it does not run.
	Silent  = "silent"  // No answer, or no way to it. Whether it runs is not known.
	Refused = "refused" // It runs, and one side refuses the other: cookie, certificate, name.
)

// How a node stands with another to which it should be connected, where there is no trouble.
const (
	Linked = "linked" // They are connected.
	Trying = "trying" // No attempt has ended, since the start or since the connection was lost.
)

// Twin is a name that two running nodes have, and their addresses. The first is let in.
type Twin struct {
	Node      string   `etf:"node" json:"node"`
	Addresses []string `etf:"addresses" json:"addresses"`
}

// Certificate is one that a node uses: what it is for, and when it ends, in seconds since
// 1970.
type Certificate struct {
	Name  string `etf:"name" json:"name"`
	Until int64  `etf:"until" json:"until"`
}

// Number is a named number.
type Number struct {
	Name  string `etf:"name" json:"name"`
	Value int64  `etf:"value" json:"value"`
}

// Fill is how much of a limit is used.
type Fill struct {
	Name string `etf:"name" json:"name"`
	Used int64  `etf:"used" json:"used"`
	Most int64  `etf:"most" json:"most"`
}

// Peer returns what the node knows about another, and whether it knows anything.
func (r *Report) Peer(node string) (Peer, bool) {
	return first(r.Peers, func(p Peer) bool { return p.Node == node })
}

// first is the first that fits, and whether there is one.
func first[T any](all []T, fits func(T) bool) (x T, found bool) {
	if i := slices.IndexFunc(all, fits); i >= 0 {
		return all[i], true
	}
	return x, false
}

// Connected says whether the node is connected to another.
func (r *Report) Connected(node string) bool {
	p, _ := r.Peer(node)
	return p.Connected
}

// Seat returns the seat of the node with a name, and whether there is one.
func (r *Report) Seat(node string) (Seat, bool) {
	return first(r.Seats, func(s Seat) bool { return s.Node == node })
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
var ErrNotReport = errors.New("not a report of a node")

// Parse reads a report from the term that a node sends: a map with the names of the
// fields as atoms. It ignores fields that this release does not know. Fields that the
// node does not know are zero. So the two may run different releases.
func Parse(t any) (r Report, err error) {
	raw, err := term.Encode(t)
	if err == nil {
		err = term.DecodeInto(raw, &r)
	}
	if err != nil {
		return Report{}, fmt.Errorf("%w: %w", ErrNotReport, err)
	}
	if r.Node == "" {
		return r, fmt.Errorf("%w: it names no node", ErrNotReport)
	}
	return r, nil
}
